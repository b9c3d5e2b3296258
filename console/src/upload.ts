/// Sends a file to `POST /v1/import`. It uses XMLHttpRequest, because `fetch` does not report upload progress.
import { parse, Refusal, refusalIn } from './node';
import type { Imported } from './shapes';

/// The node's limit for a request body.
export const fileBytesMax = 64 * 2 ** 20;

/// `progress` gets the share of the file that was sent. Throws a Refusal, with status 0 if there was no response.
export function upload(
  file: File,
  options: Record<string, string>,
  signal: AbortSignal,
  progress: (share: number) => void,
): Promise<Imported> {
  const query = new URLSearchParams(Object.entries({ name: file.name, ...options }).filter(([, value]) => value));
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('POST', `v1/import?${query}`);
    request.setRequestHeader('X-Requested-With', 'console');
    request.upload.onprogress = ({ loaded, total }) => progress(loaded / total);
    request.upload.onload = () => progress(1);
    request.onloadend = () => {
      const { status, responseText } = request;
      if (status === 200) return resolve(parse(responseText));
      if (status === 0) return reject(new Refusal('The node did not respond, or the file could not be read.'));
      const headers = { 'Content-Type': request.getResponseHeader('Content-Type') ?? '' };
      refusalIn(new Response(responseText, { status, headers })).then(reject, reject);
    };
    signal.addEventListener('abort', () => request.abort());
    request.send(file);
  });
}
