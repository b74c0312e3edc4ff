#include "node/cluster/settings_book.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"

namespace eddy::cluster {

void SettingsBook::Restore(std::string_view row, std::optional<ring::LayoutHistory>* layouts) {
  if (row.empty()) return;
  ByteReader reader(row);
  auto known_with = ring::LayoutHistory::Decode(reader.Bytes());
  auto settings = Settings::Decode(reader.Bytes());
  // The row was checked when it was read.
  CHECK(known_with.has_value() && settings.has_value() && reader.AtEnd());
  now_ = *std::move(settings);
  durable_ = now_.version();
  if (!layouts->has_value()) {
    *layouts = *std::move(known_with);
  } else {
    CHECK((*layouts)->Join(*known_with).has_value());
  }
}

Status SettingsBook::Order(MonotonicTime now, SettingsOrder order) {
  if (orders_.size() >= kOrdersMax) {
    return Fail(Code::kBusy, "too many changes of the settings are waiting; try again later");
  }
  if (auto next = now_.With(order); !next) return std::unexpected(next.error());
  orders_.push_back({std::move(order), now + kOrderMax});
  return {};
}

void SettingsBook::Review(MonotonicTime now) {
  std::erase_if(orders_, [&](const Waiting& waiting) {
    return now >= waiting.until || now_.HasMade(waiting.order.id) || !now_.Check(waiting.order);
  });
}

void SettingsBook::WithdrawMoves(WallTime until) {
  std::erase_if(orders_, [&](const Waiting& each) {
    return each.order.at <= until && each.order.moves_data() && !each.order.cancels_move();
  });
}

bool SettingsBook::Waits(std::string_view id) const {
  return std::ranges::any_of(orders_, [&](const Waiting& each) { return each.order.id == id; });
}

std::string SettingsBook::Next(uint64_t newest_layout, bool data_moves) const {
  const auto order = std::ranges::find_if(orders_, [&](const Waiting& waiting) {
    return !data_moves || !waiting.order.moves_data() || waiting.order.cancels_move();
  });
  if (order == orders_.end()) return {};
  const auto next = now_.With(order->order, newest_layout);
  return next ? next->Encode() : std::string();
}

void SettingsBook::Learn(Settings newer) { now_ = std::move(newer); }

std::optional<std::string> SettingsBook::NextRow(const ring::LayoutHistory& layouts) {
  if (durable() || writing_) return std::nullopt;
  writing_ = now_.version();
  std::string row;
  AppendBytes(&row, layouts.Encode());
  AppendBytes(&row, now_.Encode());
  return row;
}

void SettingsBook::RowWritten(bool done) {
  const uint64_t written = *std::exchange(writing_, std::nullopt);
  if (done) durable_ = written;
}

}  // namespace eddy::cluster
