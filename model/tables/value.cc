#include "model/tables/value.h"
