/// Lists users, roles and ACLs, and tests whether a user may perform an operation.
import { nameOf, ruleWords } from '../deeds';
import type { PageProps } from '../frame';
import { get, useAnswer } from '../node';
import { Command, Empty, State, Trouble, Waiting } from '../parts/small';
import { Table } from '../parts/Table';
import { change, to, usePlace } from '../route';
import type { Rule } from '../shapes';
import { word } from '../text';

interface Access {
  users: { name: string; signs_in_by: string; is_super: boolean; roles: string[] }[];
  rules: Rule[];
  /// No ACL exists, so all operations are allowed.
  is_open: boolean;
}

interface Verdict {
  is_allowed: boolean;
  reason: 'rule' | 'no rule' | 'super user' | 'no rules at all' | 'own topic';
  rule: Rule | null;
}

const reasons = {
  'no rule': 'no ACL allows it',
  'super user': 'super users have all privileges',
  'no rules at all': 'no ACLs exist, so all operations are allowed',
  'own topic': 'this internal topic is read-only, and only super users can read it',
};
const operations = ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'];
const suggestionsMax = 200;

function Question({ users, topics }: { users: string[]; topics: string[] }) {
  const { query } = usePlace();
  const asked = {
    user: query.get('user') ?? users[0] ?? 'ann',
    operation: query.get('operation') ?? 'read',
    topic: query.get('topic') ?? topics[0] ?? 'orders',
  };
  const path = `v1/access/test?${new URLSearchParams(asked)}`;
  const { value, error } = useAnswer(
    async (signal) => ({ path, ...(await get<Verdict>(path, signal)) }),
    [path],
    10_000,
  );
  const name = (field: 'user' | 'topic', all: string[]) => (
    <>
      <input
        key={asked[field]}
        aria-label={field}
        list={`${field}s`}
        size={14}
        defaultValue={asked[field]}
        onChange={(event) => change({ [field]: event.currentTarget.value })}
      />
      <datalist id={`${field}s`}>
        {all.slice(0, suggestionsMax).map((one) => (
          <option value={one} />
        ))}
      </datalist>
    </>
  );
  return (
    <div class="stack">
      <div class="line">
        Can {name('user', users)}
        <select
          aria-label="operation"
          value={asked.operation}
          onChange={(event) => change({ operation: event.currentTarget.value })}
        >
          {operations.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
        the topic {name('topic', topics)}?
        <span class="line" role="status">
          {value?.path === path && (
            <>
              <strong>
                <State is={value.is_allowed ? 'ok' : 'bad'}>{value.is_allowed ? 'Yes' : 'No'}</State>
              </strong>
              <span class="soft">
                {value.reason === 'rule'
                  ? `${ruleWords(value.rule!)} to ${nameOf(value.rule!.principal)}`
                  : reasons[value.reason]}
              </span>
            </>
          )}
        </span>
      </div>
      {error && <Trouble error={error} />}
      <Command
        text={`dlog acl test --user ${word(asked.user)} --topic ${word(asked.topic)} --operation ${word(asked.operation)}`}
      />
    </div>
  );
}

const Rules = ({ rules }: { rules: Rule[] }) => (
  <>
    <Table
      label="ACLs"
      isLong={rules.length > 20}
      rows={rules.toSorted((a, b) => a.principal.localeCompare(b.principal))}
      columns={[
        {
          name: 'Principal',
          width: 'minmax(70px, 22%)',
          order: (rule) => rule.principal,
          cell: (rule) => <strong>{nameOf(rule.principal)}</strong>,
        },
        {
          name: 'ACL',
          width: 'minmax(0, 1fr)',
          order: ruleWords,
          cell: (rule) => <State is={rule.permission === 'allow' ? 'ok' : 'bad'}>{ruleWords(rule)}</State>,
        },
      ]}
    />
    <Command text="dlog acl add --allow app --produce --topic orders -b unix:data/dlog.sock" />
  </>
);

export default function AccessPage({ cluster }: PageProps) {
  const { value: access, error } = useAnswer((signal) => get<Access>('v1/access', signal), [], 30_000);
  if (!access) return <Waiting title="Access control" error={error} />;
  return (
    <main>
      <h1>Access control</h1>
      {!access.is_open && (
        <Question users={access.users.map(({ name }) => name)} topics={cluster?.topics.map(({ name }) => name) ?? []} />
      )}
      <div class="sides">
        {access.is_open ? (
          <Empty
            title="No ACLs: all operations are allowed"
            command="dlog acl add --allow ann --operation all --cluster --topic '*' --group '*' -b unix:data/dlog.sock"
          >
            Once an ACL exists, everything not allowed is denied, including for running clients and the CLI. The owner
            of the node’s data directory can always connect through its Unix socket, as this command does.
          </Empty>
        ) : (
          <div class="stack">
            <h2>ACLs</h2>
            <Rules rules={access.rules} />
          </div>
        )}
        <div class="stack">
          <h2>Users</h2>
          <Table
            label="Users"
            isLong={access.users.length > 20}
            rows={access.users}
            columns={[
              {
                name: 'User',
                width: 'minmax(0, 1fr)',
                order: (user) => user.name,
                cell: (user) => <a href={to('audit', '', { find: user.name, show: 'all' })}>{user.name}</a>,
              },
              {
                name: 'Roles',
                width: 'minmax(0, 1fr)',
                cell: ({ is_super, roles }) =>
                  [...(is_super ? ['super user'] : []), ...roles].join(', ') || <span class="soft">none</span>,
              },
              {
                name: 'Password',
                width: '70px',
                isMinor: true,
                cell: (user) => (user.signs_in_by === 'password' ? 'set' : <span class="soft">not set</span>),
              },
            ]}
          />
          <Command text="dlog user add ann -b unix:data/dlog.sock" />
        </div>
      </div>
    </main>
  );
}
