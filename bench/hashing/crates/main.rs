//! hashing_crates ptr_hash|ptr_hash-balanced|fmph KEYS_FILE
//!
//! Measures a crate's function on one thread, as our_function.cc measures ours.

use std::hash::{BuildHasher, Hash, RandomState};
use std::time::Instant;

use cacheline_ef::CachelineEfVec;
use ph::{GetSize, fmph};
use ptr_hash::bucket_fn::CubicEps;
use ptr_hash::hash::{KeyHasher, NoHash, StringHash};
use ptr_hash::{DefaultPtrHash, PtrHash, PtrHashParams};

struct Figures {
    bits: f64,
    build_ns: f64,
    lookup_ns: f64,
}

fn timed<T>(count: usize, work: impl FnOnce() -> T) -> (T, f64) {
    let begin = Instant::now();
    let result = work();
    (result, begin.elapsed().as_nanos() as f64 / count as f64)
}

/// Checks that the function is a bijection, which also warms it. Then times a look-up of each key.
fn lookup_ns<K>(keys: &[K], index_of: impl Fn(&K) -> usize) -> f64 {
    let count = keys.len();
    let mut taken = vec![false; count];
    for key in keys {
        assert!(!std::mem::replace(&mut taken[index_of(key)], true), "no bijection");
    }
    let (sum, ns) = timed(count, || keys.iter().map(&index_of).sum::<usize>());
    assert_eq!(sum, count * (count - 1) / 2);
    ns
}

fn measure<K: Hash + Send + Sync, H: KeyHasher<K>>(name: &str, keys: &[K]) -> Figures {
    let count = keys.len();
    match name {
        "ptr_hash" => {
            let (function, build_ns) = timed(count, || DefaultPtrHash::<H, K>::new(keys, PtrHashParams::default()));
            let (pilots, remap) = function.bits_per_element();
            Figures { bits: pilots + remap, build_ns, lookup_ns: lookup_ns(keys, |key| function.index(key)) }
        }
        // The default of PtrHash's paper, which has our parameters: 3.5 keys a bucket, cubic, load 0.99, in parts.
        "ptr_hash-balanced" => {
            type Balanced<K, H> = PtrHash<K, CubicEps, CachelineEfVec, H, Vec<u8>, false, true>;
            let (function, build_ns) = timed(count, || Balanced::<K, H>::new(keys, PtrHashParams::default_balanced()));
            let (pilots, remap) = function.bits_per_element();
            Figures { bits: pilots + remap, build_ns, lookup_ns: lookup_ns(keys, |key| function.index(key)) }
        }
        // It hashes the key again for each level, even if the key is a hash.
        "fmph" => {
            let one_thread = fmph::BuildConf::mt(false);
            let (function, build_ns) = timed(count, || fmph::Function::from_slice_with_conf(keys, one_thread));
            let bits = 8.0 * function.size_bytes() as f64 / count as f64;
            Figures { bits, build_ns, lookup_ns: lookup_ns(keys, |key| function.get_or_panic(key) as usize) }
        }
        _ => panic!("there is no function {name}"),
    }
}

fn main() {
    let [_, name, path] = &std::env::args().collect::<Vec<_>>()[..] else {
        panic!("usage: hashing_crates ptr_hash|ptr_hash-balanced|fmph KEYS_FILE");
    };
    let text = std::fs::read_to_string(path).expect("the file of keys");
    let keys: Vec<&str> = text.lines().collect();
    let hasher = RandomState::new();
    let hashes: Vec<u64> = keys.iter().map(|key| hasher.hash_one(key)).collect();

    let Figures { bits, build_ns, lookup_ns } = measure::<_, StringHash>(name, &keys);
    let hashed_ns = measure::<_, NoHash>(name, &hashes).lookup_ns;
    println!(r#"{{"bits": {bits}, "build_ns": {build_ns}, "lookup_ns": {lookup_ns}, "hashed_ns": {hashed_ns}}}"#);
}
