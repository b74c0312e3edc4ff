#include "server/store/reader_pool.h"

#include <atomic>
#include <future>
#include <string>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

TEST(ReaderPool, AReadPassesTheListingsThatWaitForTheirThread) {
  std::promise<void> first_may_end;
  std::promise<void> read_done;
  std::promise<void> second_done;
  std::atomic<bool> has_second_begun = false;
  ReaderPool pool(2);
  pool.RunListing([may_end = first_may_end.get_future()] { may_end.wait(); });
  pool.RunListing([&] {
    has_second_begun = true;
    second_done.set_value();
  });
  pool.Run([&] { read_done.set_value(); });
  pool.Wake();
  read_done.get_future().wait();
  EXPECT_FALSE(has_second_begun);
  first_may_end.set_value();
  second_done.get_future().wait();
}

TEST(ReaderPool, OneThreadRunsReadsAndListingsInTheirOrder) {
  std::promise<void> all_queued;
  std::promise<void> done;
  std::string order;
  ReaderPool pool(1);
  pool.Run([queued = all_queued.get_future()] { queued.wait(); });
  pool.RunListing([&] { order += 'a'; });
  pool.Run([&] { order += 'b'; });
  pool.RunListing([&] { order += 'c'; });
  pool.Run([&] { done.set_value(); });
  pool.Wake();
  all_queued.set_value();
  done.get_future().wait();
  EXPECT_EQ(order, "abc");
}

}  // namespace
}  // namespace eddy::server
