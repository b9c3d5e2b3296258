/// Verifies a receipt offline. docs/formats/receipt.md specifies the format, and record-leaf.md the hashed data.
import { blake3 } from '@noble/hashes/blake3.js';

export interface Signer {
  name: string;
  /// As users compare it with what they were told: `NAME+ID+KEY`.
  key: string;
  isWitness: boolean;
  isGood: boolean;
}

export interface Receipt {
  log: string;
  offset: number;
  written: Date;
  key: string | null;
  value: string | null;
  leaf: string;
  size: number;
  /// From the leaf's sibling up, each with the side on which it lies.
  path: { hash: string; isLeft: boolean }[];
  root: string;
  /// Whether record and path lead to the root that was signed.
  isInTree: boolean;
  signedAt?: Date;
  signers: Signer[];
}

const utf8 = new TextEncoder();
/// `NAME+ID+KEY`. The last part is base64, which may have a plus itself.
const keyForm = /^([^\s+]+)\+([0-9a-f]{8})\+(\S+)$/;
const nodeKey = utf8.encode('dlog merkle tree node, version 1');

const bytesOf = (base64: string) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
const hex = (bytes: Uint8Array) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
function join(left: Uint8Array, right: Uint8Array): Uint8Array {
  const both = new Uint8Array(left.length + right.length);
  both.set(left);
  both.set(right, left.length);
  return both;
}

/// Says why a receipt cannot be checked here. That is not to say that it is wrong.
class Unchecked extends Error {}

function readRecord(bytes: Uint8Array) {
  if (!/^DL[RC]1$/.test(String.fromCharCode(...bytes.subarray(0, 4)))) throw new RangeError();
  const view = new DataView(bytes.buffer);
  const none = 0xffffffff;
  const [headers, keySize, valueSize] = [view.getUint32(4, true), view.getUint32(24, true), view.getUint32(28, true)];
  let at = 32;
  const take = (size: number) => {
    if (size === none) return null;
    at += size;
    return new TextDecoder().decode(bytes.subarray(at - size, at));
  };
  const key = take(keySize);
  for (let i = 0; i < headers; ++i) {
    const [name, value] = [view.getUint32(at, true), view.getUint32(at + 4, true)];
    at += 8 + name + (value === none ? 0 : value);
  }
  if (valueSize !== none && valueSize > 0 && at === bytes.length) {
    throw new Unchecked('The receipt omits this large value. Pass it to `dlog verify` as a file.');
  }
  // The leaf is filled up with zeros, so a record with other bytes behind it must not count.
  if (at + (valueSize === none ? 0 : valueSize) !== bytes.length) throw new RangeError();
  return {
    offset: Number(view.getBigInt64(8, true)),
    written: new Date(Number(view.getBigInt64(16, true))),
    key,
    value: take(valueSize),
  };
}

/// RFC 9162 §2.1.3.2, with the tree's own hash.
function climb(leaf: Uint8Array, index: number, size: number, path: Uint8Array[]) {
  let [hash, place, last] = [leaf, index, size - 1];
  let fits = index >= 0 && index < size && Number.isSafeInteger(index) && Number.isSafeInteger(size);
  const sides = path.map((other) => {
    fits &&= last > 0 && other.length === 32;
    const isLeft = place % 2 === 1 || place === last;
    if (place % 2 === 0 && isLeft)
      while (place % 2 === 0 && place !== 0) [place, last] = [place / 2, Math.floor(last / 2)];
    hash = blake3(isLeft ? join(other, hash) : join(hash, other), { key: nodeKey });
    [place, last] = [Math.floor(place / 2), Math.floor(last / 2)];
    return { hash: hex(other), isLeft };
  });
  return { root: hash, sides, isWhole: fits && last === 0 };
}

/// A signature is good if the key that the receipt names for it has made it.
async function checkSigner(key: string, text: string, signatures: string[], isWitness: boolean): Promise<Signer> {
  const [, name = '', id = '', code = ''] = keyForm.exec(key)!;
  const named = signatures.filter((line) => line.startsWith(`— ${name} `));
  const signature = named
    .map((line) => bytesOf(line.slice(line.lastIndexOf(' ') + 1)))
    .find((bytes) => hex(bytes.subarray(0, 4)) === id)
    ?.subarray(4);
  const signer = { name, key, isWitness, isGood: false };
  if (!signature) return signer;
  const seconds = isWitness ? new DataView(signature.slice(0, 8).buffer).getBigUint64(0) : 0n;
  const signed = isWitness ? `cosignature/v1\ntime ${seconds}\n${text}` : text;
  const publicKey = await crypto.subtle.importKey('raw', bytesOf(code).subarray(1), 'Ed25519', false, ['verify']);
  const isGood = await crypto.subtle.verify(
    'Ed25519',
    publicKey,
    signature.slice(isWitness ? 8 : 0),
    utf8.encode(signed),
  );
  return { ...signer, isGood };
}

async function check(text: string): Promise<Receipt> {
  const [head = '', body = '', notes = ''] = text.split('\n\n');
  const [form, extra = '', index = '', ...path] = head.split('\n');
  if (form !== 'c2sp.org/tlog-proof@v1') throw new Unchecked('This is not a DLog receipt.');
  if (!crypto.subtle) throw new Unchecked('The browser can verify signatures only over HTTPS or on localhost.');

  const all = bytesOf(extra.replace('extra ', ''));
  const border = all.findIndex((byte, i) => byte === 10 && all[i + 1] === 10);
  const keys = new TextDecoder()
    .decode(all.subarray(0, border))
    .split('\n')
    .filter((line) => keyForm.test(line));
  const record = all.slice(border + 2);
  const leaf = blake3(join(record, new Uint8Array((64 - (record.length % 64)) % 64)));

  const [log = '', size, root = '', ...more] = body.split('\n');
  const place = Number(index.replace('index ', ''));
  const { root: reached, sides, isWhole } = climb(leaf, place, Number(size), path.map(bytesOf));
  const time = more.find((line) => line.startsWith('time '));
  const signers = await Promise.all(keys.map((key, i) => checkSigner(key, body + '\n', notes.split('\n'), i > 0)));
  const read = readRecord(record);
  const first = Number(more.find((line) => line.startsWith('first '))?.slice(6) ?? 0);
  const isItsPlace = more.includes('tree blake3') && read.offset === first + place;
  return {
    log,
    ...read,
    leaf: hex(leaf),
    size: Number(size),
    path: sides,
    root: hex(bytesOf(root)),
    isInTree: isWhole && isItsPlace && hex(reached) === hex(bytesOf(root)),
    signedAt: time ? new Date(Number(time.slice(5))) : undefined,
    signers,
  };
}

/// Throws Unchecked if the text is no receipt, or cannot be checked here.
export const readReceipt = (text: string): Promise<Receipt> =>
  check(text).catch((error) => {
    if (error instanceof Unchecked) throw error;
    throw new Unchecked(
      error.name === 'NotSupportedError'
        ? 'This browser cannot verify Ed25519 signatures.'
        : 'This receipt is malformed.',
    );
  });
