//! The system's allocator, with the large blocks that base/mem_cache.h keeps. raft-rs copies each
//! entry several times, and a block that is mapped anew costs a fault for each of its pages.

use std::alloc::{GlobalAlloc, Layout, System};

/// MEM_CACHE_BLOCK_MIN, so that a small block costs no call.
const CACHED_BYTES_MIN: usize = 256 << 10;

unsafe extern "C" {
    fn mem_cache_take(size: usize, alignment: usize) -> *mut u8;
    fn mem_cache_keep(block: *mut u8) -> bool;
}

struct Cached;

#[global_allocator]
static ALLOCATOR: Cached = Cached;

// System uses malloc and free on Linux, as the cache does.
unsafe impl GlobalAlloc for Cached {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.size() >= CACHED_BYTES_MIN {
            let block = unsafe { mem_cache_take(layout.size(), layout.align()) };
            if !block.is_null() {
                return block;
            }
        }
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if layout.size() < CACHED_BYTES_MIN || !unsafe { mem_cache_keep(block) } {
            unsafe { System.dealloc(block, layout) }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        unsafe { System.realloc(block, layout, size) }
    }
}
