/// Shows the verification steps of a receipt.
import type { Receipt } from '../receipt';
import { count, moment, plural } from '../text';
import { Copy, Json, State } from './small';

const brief = (hash: string) => `${hash.slice(0, 8)}…`;

/// The way from the record to the root: what the receipt brings is hollow, what this page has computed is filled.
function Tree({ receipt: { path, leaf, root } }: { receipt: Receipt }) {
  const step = 40;
  const height = path.length * step + 40;
  // A parent stands between its two children.
  const place = [0];
  for (const { isLeft } of path) place.push(place.at(-1)! + (isLeft ? -26 : 26));
  const shift = 200 - (Math.max(...place) + Math.min(...place)) / 2;
  const x = (i: number) => place[i]! + shift;
  const y = (i: number) => height - 20 - i * step;
  return (
    <svg
      class="tree"
      viewBox={`0 0 400 ${height}`}
      role="img"
      aria-label={`${path.length} hashes lead from the record to the root`}
    >
      {path.map(({ hash, isLeft }, i) => {
        const other = x(i) + (isLeft ? -52 : 52);
        return (
          <g key={hash}>
            <line x1={x(i)} y1={y(i)} x2={x(i + 1)} y2={y(i + 1)} />
            <line x1={other} y1={y(i)} x2={x(i + 1)} y2={y(i + 1)} />
            <circle class="given" cx={other} cy={y(i)} r="5" />
            <circle class="made" cx={x(i)} cy={y(i)} r="5" />
            <text x={isLeft ? other - 10 : other + 10} y={y(i) + 4} text-anchor={isLeft ? 'end' : 'start'}>
              {brief(hash)}
            </text>
          </g>
        );
      })}
      <circle class="made" cx={x(path.length)} cy={y(path.length)} r="7" />
      <text x={x(path.length) + 14} y={y(path.length) + 4}>
        root {brief(root)}
      </text>
      {path.length === 0 && (
        <text x={x(0) + 14} y={y(0) + 18}>
          {brief(leaf)}
        </text>
      )}
    </svg>
  );
}

export function Checked({ receipt }: { receipt: Receipt }) {
  const { log, offset, written, key, value, leaf, size, path, isInTree, signers, signedAt } = receipt;
  const isProven = isInTree && signers.length > 0 && signers.every(({ isGood }) => isGood);
  return (
    <>
      <div>
        <h2>
          <State is={isProven ? 'ok' : 'bad'}>
            {isProven ? 'Proven: this record is unmodified.' : 'NOT proven: the record or its receipt was changed.'}
          </State>
        </h2>
        <p class="soft wraps">
          Record {count(offset)} of the log <code>{log}</code>
        </p>
      </div>
      <div class="sides">
        <ol class="steps">
          <li>
            <State is="ok" />
            <strong>The record</strong>
            <span />
            <div class="stack">
              <span class="soft">
                written {moment(written)}
                {key !== null && (
                  <>
                    , key <code>{key.slice(0, 300)}</code>
                  </>
                )}
              </span>
              <Json text={value?.slice(0, 4000) ?? 'null (tombstone)'} />
              <span class="soft">
                Its hash is <code>{brief(leaf)}</code>
              </span>
            </div>
          </li>
          <li>
            <State is={isInTree ? 'ok' : 'bad'} />
            <strong>
              {isInTree
                ? `Included in the log’s Merkle tree of ${plural(size, 'record')}`
                : 'NOT included in the signed Merkle tree'}
            </strong>
            <span />
            <span class="soft">The path to the root has {plural(path.length, 'hash', 'hashes')}.</span>
          </li>
          <li>
            <State is={signers.every(({ isGood }) => isGood) ? 'ok' : 'bad'} />
            <strong>
              The root has {plural(signers.length, 'signature')}
              {signedAt && `, dated ${moment(signedAt)}`}
            </strong>
            <span />
            <div class="stack">
              {signers.map((signer) => (
                <div class="line" key={signer.key}>
                  <State is={signer.isGood ? 'ok' : 'bad'}>{signer.isGood ? 'Valid' : 'Invalid'}</State>
                  <span>
                    {signer.isWitness ? 'witness signature' : 'log signature'} <span class="soft">{signer.name}</span>
                  </span>
                  <Copy text={signer.key}>Copy key</Copy>
                </div>
              ))}
              <span class="soft">
                Compare these keys with keys from a trusted source. A receipt alone does not prove who owns them.
              </span>
            </div>
          </li>
        </ol>
        <Tree receipt={receipt} />
      </div>
    </>
  );
}
