//! The SQL function `initials(text) RETURNS text`.
use std::cell::RefCell;

thread_local! {
    static ARGUMENTS: RefCell<Vec<u8>> = RefCell::default();
    static RESULT: RefCell<String> = RefCell::default();
}

/// Returns space for the text arguments of the next call.
#[no_mangle]
pub extern "C" fn dlog_buffer(size: usize) -> *mut u8 {
    ARGUMENTS.with(|buffer| {
        let mut buffer = buffer.borrow_mut();
        buffer.resize(size, 0);
        buffer.as_mut_ptr()
    })
}

/// # Safety
/// DLog passes `size` bytes of UTF-8 at `address`.
#[no_mangle]
pub unsafe extern "C" fn initials(address: *const u8, size: usize) -> i64 {
    let name = std::str::from_utf8_unchecked(std::slice::from_raw_parts(address, size));
    RESULT.with(|result| {
        let mut result = result.borrow_mut();
        *result = name.split_whitespace().filter_map(|word| word.chars().next()).collect();
        if result.is_empty() {
            return -1; // NULL
        }
        (result.as_ptr() as i64) << 32 | result.len() as i64
    })
}
