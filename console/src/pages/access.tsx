/// Lists and edits users, roles and ACLs, and tests whether a user may perform an operation.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { nameOf, ruleWords } from '../deeds';
import type { PageProps } from '../frame';
import { get, useAnswer } from '../node';
import {
  DeleteRule,
  type DialogProps,
  Edit,
  Membership,
  NewRole,
  NewRules,
  Password,
  ruleSentence,
  topicOperations,
} from '../parts/AccessEdits';
import { Command, Empty, Select, State, Trouble, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { Tunnel, tunnelTopic } from '../parts/Tunnel';
import { change, momentSeen, to, usePlace } from '../route';
import type { Rule } from '../shapes';
import { lastWord, word } from '../text';

interface Access {
  users: { name: string; signs_in_by: string; is_super: boolean; roles: string[] }[];
  roles: { name: string; members: string[] }[];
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
const suggestionsMax = 200;

function Question({ access, topics }: { access: Access; topics: string[] }) {
  const users = access.users.map(({ name }) => name);
  const { query } = usePlace();
  const asked = {
    user: query.get('user') ?? users[0] ?? 'ann',
    operation: query.get('operation') ?? 'read',
    topic: query.get('topic') ?? topics[0] ?? 'orders',
  };
  const path = `v1/access/test?${new URLSearchParams(asked)}`;
  const { value, error } = useAnswer(
    async (signal) => ({ path, ...(await get<Verdict>(path, signal)) }),
    [path, access],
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
        <Select
          label="operation"
          value={asked.operation}
          set={(operation) => change({ operation })}
          options={topicOperations}
        />
        the topic {name('topic', topics)}?
        <span class="line" role="status">
          {value?.path === path && (
            <>
              <strong>
                <State is={value.is_allowed ? 'ok' : 'bad'}>{value.is_allowed ? 'Yes' : 'No'}</State>
              </strong>
              <span class="soft">{value.reason === 'rule' ? ruleSentence(value.rule!) : reasons[value.reason]}</span>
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

type Dialog = (props: DialogProps) => VNode;
type Show = (dialog: Dialog) => void;

/// A column of buttons, each of which opens a dialog for its row. Time travel is read-only, and has none.
function actions<Row>(
  show: Show,
  width: string,
  nameOfRow: (row: Row) => string,
  of: (row: Row) => Record<string, Dialog>,
): Column<Row>[] {
  const cell = (row: Row) =>
    Object.entries(of(row)).map(([verb, dialog]) => (
      <button type="button" class="plain" aria-label={`${verb}: ${nameOfRow(row)}`} onClick={() => show(dialog)}>
        {verb}
      </button>
    ));
  return momentSeen() ? [] : [{ name: 'Actions', width, isNumber: true, cell }];
}

const Heading = ({ title, verb, open }: { title: string; verb: string; open: () => void }) => (
  <div class="line">
    <h2>{title}</h2>
    {!momentSeen() && (
      <button type="button" class="right" onClick={open}>
        {verb}
      </button>
    )}
  </div>
);

const deletion =
  (type: 'user' | 'role', name: string): Dialog =>
  (props) => (
    <Edit
      {...props}
      title={`Delete ${type} ${name}`}
      command={`dlog ${type} delete ${lastWord(name)}`}
      edit={{ action: `delete-${type}`, [type]: name }}
      summary={[`The ${type} ${name} will be deleted.`]}
      verb="Delete"
    />
  );

const Rules = ({ rules, show }: { rules: Rule[]; show: Show }) => (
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
      ...actions(show, '50px', ruleSentence, (rule) => ({ Delete: (props) => <DeleteRule {...props} rule={rule} /> })),
    ]}
  />
);

const Users = ({ users, show }: Pick<Access, 'users'> & { show: Show }) => (
  <Table
    label="Users"
    isLong={users.length > 20}
    rows={users}
    columns={[
      {
        name: 'User',
        width: 'minmax(0, 1fr)',
        order: (user) => user.name,
        cell: (user) => (
          <>
            <a href={to('audit', '', { find: user.name, show: 'all' })}>{user.name}</a>
            {user.signs_in_by !== 'password' && user.name !== 'ANONYMOUS' && <span class="soft"> no password</span>}
          </>
        ),
      },
      {
        name: 'Roles',
        width: 'minmax(0, 1fr)',
        cell: ({ is_super, roles }) =>
          [...(is_super ? ['super user'] : []), ...roles].join(', ') || <span class="soft">none</span>,
      },
      ...actions<Access['users'][number]>(
        show,
        '116px',
        (user) => user.name,
        ({ name, signs_in_by }): Record<string, Dialog> =>
          signs_in_by === 'password'
            ? { Password: (props) => <Password {...props} user={name} />, Delete: deletion('user', name) }
            : {},
      ),
    ]}
  />
);

const Roles = ({ roles, show }: Pick<Access, 'roles'> & { show: Show }) => (
  <Table
    label="Roles"
    isLong={roles.length > 20}
    rows={roles}
    columns={[
      { name: 'Role', width: 'minmax(0, 1fr)', order: (role) => role.name, cell: (role) => role.name },
      {
        name: 'Members',
        width: 'minmax(0, 1fr)',
        cell: ({ members }) => members.map(nameOf).join(', ') || <span class="soft">none</span>,
      },
      ...actions<Access['roles'][number]>(
        show,
        '146px',
        (role) => role.name,
        ({ name, members }) => ({
          Grant: (props) => <Membership {...props} role={name} />,
          ...(members.length > 0 && { Revoke: (props) => <Membership {...props} role={name} members={members} /> }),
          Delete: deletion('role', name),
        }),
      ),
    ]}
  />
);

export default function AccessPage({ cluster, session }: PageProps) {
  const [open, setOpen] = useState<{ dialog: Dialog }>();
  const { value: access, error } = useAnswer((signal) => get<Access>('v1/access', signal), [!open], 30_000);
  if (!access) return <Waiting title="Access control" error={error} />;
  const show: Show = (dialog) => setOpen({ dialog });
  const users = access.users.map(({ name }) => name);
  return (
    <main>
      <h1>Access control</h1>
      {!access.is_open && <Question access={access} topics={cluster?.topics.map(({ name }) => name) ?? []} />}
      <div class="sides">
        <div class="stack">
          <Heading
            title="ACLs"
            verb="New ACL …"
            open={() => show((props) => <NewRules {...props} isFirst={access.is_open} />)}
          />
          {access.is_open ? (
            <Empty title="No ACLs: all operations are allowed">
              Once an ACL exists, everything not allowed is denied, including for running clients and the CLI. The owner
              of the node’s data directory can always connect through its Unix socket.
            </Empty>
          ) : (
            <Rules rules={access.rules} show={show} />
          )}
        </div>
        <div class="sections">
          <div class="stack">
            <Heading title="Users" verb="New user …" open={() => show((props) => <Password {...props} />)} />
            {users.length > 0 ? <Users users={access.users} show={show} /> : <p class="soft">No users.</p>}
          </div>
          <div class="stack">
            <Heading title="Roles" verb="New role …" open={() => show((props) => <NewRole {...props} />)} />
            {access.roles.length > 0 ? (
              <Roles roles={access.roles} show={show} />
            ) : (
              <p class="soft">No roles. A role grants its ACLs to its members.</p>
            )}
          </div>
        </div>
      </div>
      {cluster?.topics.some(({ name }) => name === tunnelTopic) && <Tunnel />}
      {open?.dialog({
        self: session.user ?? 'ANONYMOUS',
        principals: [...users, ...access.roles.map(({ name }) => `Role:${name}`)],
        close: () => setOpen(undefined),
      })}
    </main>
  );
}
