//! A transform that replaces each digit of a value. Tombstones go to the topic named by DELETIONS.
use redpanda_transform_sdk::*;

fn main() {
    let deletions = std::env::var("DELETIONS").expect("set DELETIONS to an output topic");
    on_record_written(|event: WriteEvent, writer: &mut RecordWriter| {
        let record = event.record;
        let value = match record.value() {
            Some(value) => value,
            None => {
                println!("a key was deleted");
                return writer.write_with_options(record, WriteOptions::to_topic(&deletions));
            }
        };
        let masked: Vec<u8> = value.iter().map(|&c| if c.is_ascii_digit() { b'#' } else { c }).collect();
        writer.write(BorrowedRecord::new_with_headers(record.key(), Some(&masked), record.headers().to_vec()))
    });
}
