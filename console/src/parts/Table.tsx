/// A virtualized table: only the visible rows are in the DOM.
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useMemo, useRef, useState } from 'preact/hooks';

export interface Column<Row> {
  name: string;
  /// As in `grid-template-columns`.
  width: string;
  cell: (row: Row) => ComponentChildren;
  /// Returns the row's sort key. A column without it cannot be sorted.
  order?: (row: Row) => number | string;
  isNumber?: boolean;
  /// Text from records and identifiers, in the font where no two letters look alike.
  isData?: boolean;
  /// Left out where there is little room.
  isMinor?: boolean;
}

/// `by` is the index of a column.
type Order = { by: number; isDown: boolean };
export type Sorting = [Order | undefined, (order: Order) => void];

interface Props<Row> {
  label: string;
  columns: Column<Row>[];
  rows: Row[];
  /// Fills its place and scrolls. Otherwise the table is as high as its rows.
  isLong?: boolean;
  isOpen?: (row: Row) => boolean;
  open?: (row: Row) => void;
  /// Gets the left and the right arrow key, in a table whose rows are a tree.
  fold?: (row: Row, isFolded: boolean) => void;
  /// The index of the row that is in view at first.
  startsAt?: number;
  /// The order and its setter, if the caller sorts the rows. Otherwise the table does.
  sorting?: Sorting;
}

const rowHeight = 30;
const spare = 8;
const narrow = matchMedia('(max-width: 760px)');

export function Table<Row>(props: Props<Row>) {
  const { label, columns: all, rows, isLong, isOpen, open, fold, startsAt = -1, sorting } = props;
  const id = useId();
  const box = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, height: 0 });
  const [active, setActive] = useState(startsAt);
  const ownSorting = useState<Order>();
  const [order, setOrder] = sorting ?? ownSorting;
  const columns = narrow.matches ? all.filter((column) => !column.isMinor) : all;

  const sorted = useMemo(() => {
    const by = order && all[order.by]?.order;
    if (!by || sorting) return rows;
    const sign = order.isDown ? -1 : 1;
    const keyed = rows.map((row) => ({ row, key: by(row) }));
    return keyed.sort((a, b) => (a.key < b.key ? -sign : a.key > b.key ? sign : 0)).map(({ row }) => row);
  }, [rows, order]);

  const look = () => box.current && setView({ top: box.current.scrollTop, height: box.current.clientHeight });
  useEffect(() => {
    if (startsAt > 0) box.current!.scrollTop = (startsAt - 3) * rowHeight;
    const observer = new ResizeObserver(look);
    observer.observe(box.current!);
    return () => observer.disconnect();
  }, []);

  const first = isLong ? Math.max(0, Math.min(Math.floor(view.top / rowHeight), rows.length) - spare) : 0;
  const last = isLong ? first + Math.ceil(view.height / rowHeight) + 2 * spare : rows.length;

  const press = (event: KeyboardEvent) => {
    if (event.target !== box.current) return;
    const page = Math.floor(view.height / rowHeight) - 1;
    const steps: Record<string, number> = {
      ArrowDown: 1,
      ArrowUp: -1,
      PageDown: page,
      PageUp: -page,
      Home: -rows.length,
      End: rows.length,
    };
    const step = steps[event.key];
    if (event.key === 'Enter' && sorted[active]) open?.(sorted[active]);
    if (/^Arrow(Left|Right)$/.test(event.key) && sorted[active]) fold?.(sorted[active], event.key === 'ArrowLeft');
    if (step === undefined) return;
    event.preventDefault();
    const next = Math.min(Math.max(active + step, 0), rows.length - 1);
    setActive(next);
    // The header lies over the first row in view.
    const { top, height } = view;
    if (next * rowHeight < top) box.current!.scrollTop = next * rowHeight;
    if ((next + 2) * rowHeight > top + height) box.current!.scrollTop = (next + 2) * rowHeight - height;
  };

  const sortOf = (column: Column<Row>) =>
    order?.by !== all.indexOf(column) ? 'none' : order.isDown ? 'descending' : 'ascending';
  const sort = (column: Column<Row>) =>
    setOrder({ by: all.indexOf(column), isDown: sortOf(column) === 'none' ? !!column.isNumber : !order?.isDown });
  const classes = ({ isNumber, isData }: Column<Row>) => `${isNumber ? 'number' : ''} ${isData ? 'data' : ''}`;

  return (
    <div
      class={`table ${open ? 'opens' : ''} ${isLong ? 'fill' : ''}`}
      ref={box}
      onScroll={look}
      role="grid"
      aria-label={label}
      aria-rowcount={rows.length + 1}
      tabIndex={0}
      onKeyDown={press}
      aria-activedescendant={active >= first && active < Math.min(last, rows.length) ? `${id}-${active}` : undefined}
      style={{ '--columns': columns.map((column) => column.width).join(' ') }}
    >
      <div role="row" aria-rowindex={1}>
        {columns.map((column) => (
          <div role="columnheader" class={classes(column)} aria-sort={column.order && sortOf(column)}>
            {!column.order ? (
              column.name
            ) : (
              <button type="button" onClick={() => sort(column)}>
                {column.name}
                {{ none: '', ascending: ' ↑', descending: ' ↓' }[sortOf(column)]}
              </button>
            )}
          </div>
        ))}
      </div>
      <div role="rowgroup" style={{ height: `${rows.length * rowHeight}px`, paddingTop: `${first * rowHeight}px` }}>
        {sorted.slice(first, last).map((row, i) => (
          <div
            role="row"
            id={`${id}-${first + i}`}
            key={first + i}
            aria-rowindex={first + i + 2}
            aria-selected={!!isOpen?.(row)}
            class={active === first + i ? 'active' : ''}
            onClick={() => {
              setActive(first + i);
              open?.(row);
            }}
          >
            {columns.map((column) => (
              <div role="gridcell" class={classes(column)}>
                {column.cell(row)}
              </div>
            ))}
          </div>
        ))}
      </div>
    </div>
  );
}
