/// The time travel picker. Every page can show an earlier state from the log.
import { useState } from 'preact/hooks';
import { change, momentSeen, usesRecordTime } from '../route';

const choices = { '5 min ago': 5, '1 h ago': 60, yesterday: 1440, 'a week ago': 10_080 };

export function Times({ close }: { close: () => void }) {
  const [first] = useState(() => (momentSeen() ?? new Date()).toISOString().slice(0, 19));
  const [isRecordTime, setRecordTime] = useState(usesRecordTime);
  const go = (time: Date) => {
    change({ at: time.toISOString(), record_time: isRecordTime ? 'true' : '' });
    close();
  };
  return (
    <form
      class="times"
      onKeyDown={(event) => event.key === 'Escape' && close()}
      onSubmit={(event) => {
        event.preventDefault();
        go(new Date(new FormData(event.currentTarget).get('time') + 'Z'));
      }}
    >
      <label class="stack">
        Time travel to (UTC)
        <input
          name="time"
          type="datetime-local"
          step="1"
          min="1970-01-01T00:00"
          max="9999-01-01T00:00"
          required
          defaultValue={first}
        />
      </label>
      <label class="line">
        <input type="checkbox" checked={isRecordTime} onChange={() => setRecordTime(!isRecordTime)} />
        Record time, for imported history
      </label>
      <div class="choices">
        {Object.entries(choices).map(([name, minutes]) => (
          <button type="button" onClick={() => go(new Date(Date.now() - minutes * 60_000))}>
            {name}
          </button>
        ))}
      </div>
      <div class="line">
        <button type="submit" class="main">
          Go
        </button>
        <button type="button" class="plain" onClick={close}>
          Cancel
        </button>
      </div>
    </form>
  );
}
