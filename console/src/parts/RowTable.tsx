/// The rows of a query result as a table, and the panel that shows one row in full.
import { useMemo, useRef } from 'preact/hooks';
import { isNumber, type Rows, textOf } from '../statements';
import { CloseButton, Json, State } from './small';
import { type Sorting, Table } from './Table';

const lettersShown = 64_000;

interface Props {
  label: string;
  answer: Rows;
  chosen?: unknown[];
  choose: (row: unknown[]) => void;
  sorting?: Sorting;
}

export function RowTable({ label, answer: { columns, rows }, chosen, choose, sorting }: Props) {
  // A column is as wide as its first values. It never shrinks, so changing rows do not make the table jitter.
  const widths = useRef<number[]>([]);
  widths.current = useMemo(() => {
    const first = rows.slice(0, 30);
    const lettersOf = (name: string, i: number) =>
      Math.max(widths.current[i] ?? 0, name.length + 2, ...first.map((row) => textOf(row[i]).length));
    return columns.map(({ name }, i) => Math.min(lettersOf(name, i), 40));
  }, [rows]);
  const widthOf = (letters: number) => `minmax(${letters * 8 + 12}px, ${letters * 8 + 64}px)`;
  return (
    <Table<unknown[]>
      label={label}
      isLong
      rows={rows}
      open={choose}
      isOpen={(row) => row === chosen}
      sorting={sorting}
      columns={columns.map((column, i) => ({
        name: column.name,
        width: widths.current[i] === 40 ? 'minmax(332px, 1fr)' : widthOf(widths.current[i]!),
        isData: true,
        isNumber: isNumber(column),
        order: (row) => (isNumber(column) ? Number(textOf(row[i])) || 0 : textOf(row[i] ?? '')),
        cell: (row) => (row[i] === null ? <span class="soft">NULL</span> : textOf(row[i]).slice(0, 300)),
      }))}
    />
  );
}

export const OneRow = ({ answer, row, close }: { answer: Rows; row: unknown[]; close: () => void }) => (
  <aside class="detail" aria-label="Row">
    <div class="line">
      <h2>Row</h2>
      <CloseButton close={close} />
    </div>
    {answer.columns.map(({ name, type }, i) => (
      <div>
        <strong class="wraps">{name}</strong> <span class="soft small">{type.toLowerCase()}</span>
        {row[i] === null ? <p class="soft">NULL</p> : <Json text={textOf(row[i]).slice(0, lettersShown)} />}
        {textOf(row[i]).length > lettersShown && <State is="warn">The value is truncated.</State>}
      </div>
    ))}
  </aside>
);
