#include "server/api/dynamodb/tables/table_service.h"

#include <utility>

namespace eddy::server {

TableService::TableService(TableHost* host, Duration deadline, Random random)
    : context_(host, deadline, random) {}

void TableService::Follow(const cluster::Settings& settings) {
  catalogue_.Follow(settings);
  if (!is_stopping_) walk_.Follow();
}

void TableService::RowChanged(std::string_view key, std::string_view record) {
  walk_.RowChanged(key, record);
  streams_.RowChanged(key, record);
}

void TableService::Tick() {
  context_.Tick();
  if (is_stopping_) return;
  backfill_.Tick();
  walk_.Tick();
  streams_.Tick();
}

void TableService::BeginStop() {
  is_stopping_ = true;
  backfill_.Stop();
  walk_.Stop();
  streams_.Stop();
}

Task<BackfillProgress> TableService::ProgressOf(TableRef table, uint64_t building_id) {
  return backfill_.ProgressOf(std::move(table), building_id);
}

}  // namespace eddy::server
