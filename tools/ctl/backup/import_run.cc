#include "tools/ctl/backup/import_run.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

namespace {

using Clock = std::chrono::steady_clock;

// How many lines may have been taken after `elapsed`.
uint64_t LinesAllowed(uint64_t rate, Clock::duration elapsed) {
  if (rate == 0) return UINT64_MAX;
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
  return 1 + rate * static_cast<uint64_t>(ms) / 1000;
}

// The next line or key goes to the import; kWaiting: there is none yet.
Result<JsonReader::State> TakeNext(ImportFrom* from, uint64_t continue_from, Import* import,
                                   ImportEnd* end) {
  using enum LineReader::State;
  if (from->lines) {
    JsonReader::Line line;
    const auto state = from->lines->Next(&line);
    if (!state || *state != kMore) return state;
    end->next_line = line.number + 1;
    import->Take(std::move(line));
    return state;
  }
  auto key = from->keys->Next();
  while (key && *key && (*key)->number < continue_from) key = from->keys->Next();
  if (!key) return std::unexpected(key.error());
  if (!*key) return kEnd;
  // Replies are taken while the source waits, so the import may have given up meanwhile.
  if (import->gave_up()) return kWaiting;
  SourceKey& taken = **key;
  end->next_line = taken.number + 1;
  if (taken.refused) {
    if (!taken.unsupported_type.empty()) ++end->unsupported[taken.unsupported_type];
    import->Refuse(taken.number, {taken.entry.bucket, taken.entry.key}, *taken.refused);
  } else {
    import->Take(taken.number, std::move(taken.entry));
  }
  return kMore;
}

}  // namespace

// --- Failures

Status FailureReport::OpenFile(const std::string& path, bool goes_on) {
  if (path.empty()) return {};
  path_ = path;
  file_.reset(std::fopen(path.c_str(), goes_on ? "ab" : "wb"));
  if (file_ != nullptr) return {};
  return Fail(Code::kIo, fmt::format("cannot write {}: {}", path, std::strerror(errno)));
}

void FailureReport::Add(const LineReader::Line& line, const Error& error) {
  if (file_ != nullptr) {
    std::fwrite(line.text.data(), 1, line.text.size(), file_.get());
    std::fputc('\n', file_.get());
  }
  if (shown_++ >= kShownMax) return;
  progress_->Hide();
  std::string name = fmt::format("line {}", line.number);
  if (!of_lines_) {
    const auto key = ParseKeyLine(line.text, "");
    name = key ? fmt::format("{} in bucket {}", DescribeKey(key->key), key->bucket)
               : fmt::format("key {}", line.number);
  }
  account_.Add(KeyOutcome::kFailed, [&] { return name; });
  output_.Aside(fmt::format("{}: {}: {}", name, CodeName(error.code), error.text));
}

void FailureReport::Close() {
  if (shown_ > kShownMax) {
    output_.Aside(fmt::format("... and {} more", FormatCount(shown_ - kShownMax)));
  }
  if (file_ == nullptr) return;
  const bool failed = std::ferror(file_.get()) != 0;
  if (std::fclose(file_.release()) != 0 || failed) {
    output_.Aside(fmt::format("eddyctl: {} is not complete: {}", path_, std::strerror(errno)));
  }
}

// --- The course

Wait WaitBeside(client::Client* client) {
  return [client](int fd, short events, Duration patience) -> Status {
    constexpr std::chrono::milliseconds kAtOnce{10};
    const Clock::time_point begin = Clock::now();
    for (;;) {
      if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
      pollfd ready{.fd = fd, .events = events, .revents = 0};
      const bool idle = client->in_flight() == 0;
      if (poll(&ready, 1, idle ? static_cast<int>(kAtOnce.count()) : 0) > 0) {
        // A file is always ready, and requests would time out while a long part of it is skipped.
        if (!idle) client->Poll({});
        return {};
      }
      if (patience > Duration{} && Clock::now() - begin > patience) {
        return Fail(Code::kTimeout, "does not answer");
      }
      if (!idle) client->Poll(kAtOnce, (events & POLLIN) != 0 ? fd : -1);
    }
  };
}

ImportEnd RunImport(const ImportOptions& options, const ImportPace& pace, client::Client* client,
                    ImportFrom* from, FailureReport* report, Progress* progress) {
  Import import(
      options,
      [client](wire::ClientRequest request, Import::Done done) {
        // A command that was done may not be done again at another node: a list would have its
        // elements twice.
        const bool once = std::holds_alternative<wire::EditAction>(request.action);
        client->Submit(std::move(request), std::move(done), once);
      },
      [report](const LineReader::Line& line, const Error& error) { report->Add(line, error); });
  ImportEnd end;
  const Clock::time_point begin = Clock::now();
  uint64_t taken = 0;
  bool reading = true;
  while (reading || !import.idle()) {
    bool starved = false;  // nothing to take now, though there is room
    // Expired and refused keys never fill the window, so time ends the turn too.
    const Clock::time_point turn_end = Clock::now() + std::chrono::milliseconds(10);
    bool has_more = false;
    while (reading && import.Ready() && !starved && !has_more) {
      if (Interrupted() || taken >= LinesAllowed(pace.rate, Clock::now() - begin)) break;
      const auto state = TakeNext(from, pace.continue_from, &import, &end);
      if (!state) {
        if (!Interrupted()) end.read_error = state.error();
        reading = false;
      } else if (*state == JsonReader::State::kMore) {
        taken++;
        has_more = Clock::now() > turn_end;
      } else if (*state == JsonReader::State::kEnd) {
        end.complete = true;
        reading = false;
      } else {
        starved = true;
      }
      progress->Update(from->done(), from->total(), import.counts().stored);
    }
    if (Interrupted() || import.gave_up()) reading = false;
    if (client->in_flight() > 0) {
      client->Poll(std::chrono::milliseconds(has_more ? 0 : 10));
    } else if (reading && !has_more) {
      // Nothing is on its way: until there is a line, or until the rate allows the next one.
      pollfd readable{.fd = starved ? from->lines->fd() : -1, .events = POLLIN, .revents = 0};
      poll(&readable, 1, 10);
    }
    progress->Update(from->done(), from->total(), import.counts().stored);
  }
  end.counts = import.counts();
  end.account = report->account();
  end.account.SetCount(KeyOutcome::kRestored, end.counts.stored - end.counts.there);
  end.account.SetCount(KeyOutcome::kEqual, end.counts.there);
  end.account.SetCount(KeyOutcome::kFailed, end.counts.failed + end.counts.unknown);
  end.elapsed = Clock::now() - begin;
  end.failed = import.first_failed_line();
  return end;
}

}  // namespace eddy::tools
