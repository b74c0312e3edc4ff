// Controls jemalloc. These functions do nothing in a program with another allocator. Any thread.
#pragma once

namespace eddy::server {

// jemalloc returns a buffer of 8 MiB or more to the system as soon as it is freed, so each copy of
// a large value starts with page faults. This asks for transparent huge pages for those buffers.
// Call it after the large tables are allocated, because they should stay sparse.
void UseHugePagesForLargeBuffers();

// While on, those buffers stay resident when they are freed, so the kernel need not clear their
// pages for the next one. Switching it off returns them.
void KeepLargeBuffers(bool keeps);

// Returns the freed memory that the allocator keeps for later requests to the system. It takes
// milliseconds, and each page that is needed again costs a fault.
void ReturnFreedMemory();

}  // namespace eddy::server
