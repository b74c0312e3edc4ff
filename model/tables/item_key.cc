#include "model/tables/item_key.h"
