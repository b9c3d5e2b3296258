/// Dialogs that change users, roles and ACLs.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { isCondition, nameOf, ruleWords } from '../deeds';
import { Refusal, send } from '../node';
import type { Rule } from '../shapes';
import { lastWord, word } from '../text';
import { Change } from './Change';
import { Field, Select, State } from './small';

export interface DialogProps {
  /// The signed-in user, or ANONYMOUS.
  self: string;
  /// Users and roles, for completion.
  principals: string[];
  close: () => void;
}

/// The node predicts the effect. An edit that locks the user out must be confirmed by typing the user's name.
export function Edit({
  edit,
  summary,
  self,
  principals,
  children,
  ...rest
}: DialogProps & {
  title: string;
  command: string;
  verb: string;
  edit: object;
  summary: string[];
  children?: ComponentChildren;
}) {
  return (
    <Change<{ locks_out: boolean; warnings: string[] }>
      {...rest}
      inputs={edit}
      check={() => send('PATCH', 'v1/access?dry_run=true', edit)}
      tell={({ locks_out, warnings }) => (
        <div class="stack">
          {summary.map((line) => (
            <p class="wraps">{line}</p>
          ))}
          {warnings.map((line, i) => (
            <State is={locks_out && i === 0 ? 'bad' : 'warn'}>{line}</State>
          ))}
        </div>
      )}
      confirmation={({ locks_out }) => (locks_out ? self : undefined)}
      make={({ locks_out }) => send('PATCH', `v1/access${locks_out ? '?force=true' : ''}`, edit)}
    >
      {children && [
        children,
        <datalist id="principals">
          {principals.slice(0, 200).map((one) => (
            <option value={one} />
          ))}
        </datalist>,
      ]}
    </Change>
  );
}

/// Creates a user, or changes the password of `user`.
export function Password({ user, self, close }: DialogProps & { user?: string }) {
  const [name, setName] = useState(user ?? '');
  const [password, setPassword] = useState('');
  const [again, setAgain] = useState('');
  const make = async () => {
    if (!isSecureContext)
      throw new Refusal('Passwords require an encrypted connection.', { hint: 'Use HTTPS, or the command below.' });
    if (password !== again) throw new Refusal('The two passwords differ.');
    await send('PATCH', 'v1/access', { action: user ? 'set-password' : 'create-user', user: name, password });
  };
  const secret = { type: 'password', autocomplete: 'new-password', required: true };
  return (
    <Change
      title={user ? `Change the password of ${user}` : 'New user'}
      command={`dlog user add ${lastWord(name || 'NAME')}`}
      inputs={[name, password, again]}
      make={make}
      verb={user ? 'Change password' : 'Create'}
      close={close}
    >
      {!user && <Field label="Name" value={name} set={setName} autocomplete="off" required />}
      <div class="pair">
        <Field label="Password" value={password} set={setPassword} {...secret} />
        <Field label="Repeat password" value={again} set={setAgain} {...secret} />
      </div>
      {user === self && <State is="warn">You will be signed out. Sign in again with the new password.</State>}
    </Change>
  );
}

export function NewRole({ close }: DialogProps) {
  const [role, setRole] = useState('');
  return (
    <Change
      title="New role"
      command={`dlog role create ${lastWord(role || 'NAME')}`}
      make={() => send('PATCH', 'v1/access', { action: 'create-role', role })}
      verb="Create"
      close={close}
    >
      <Field label="Name" value={role} set={setRole} autocomplete="off" required />
    </Change>
  );
}

/// Grants a role, or revokes it from one of `members`.
export function Membership({ role, members, ...props }: DialogProps & { role: string; members?: string[] }) {
  const [member, setMember] = useState(members?.[0] ?? '');
  const verb = members ? 'revoke' : 'grant';
  return (
    <Edit
      {...props}
      title={`${members ? 'Revoke' : 'Grant'} role ${role}`}
      command={`dlog role ${verb} ${lastWord(role)} ${word(member || 'NAME')}`}
      edit={{ action: `${verb}-role`, role, member }}
      summary={[`${nameOf(member)} will ${members ? 'lose' : 'get'} the ACLs of ${role}.`]}
      verb={members ? 'Revoke' : 'Grant'}
    >
      {members ? (
        <Select
          label="Member"
          value={member}
          set={setMember}
          options={members.map((one) => [one, nameOf(one)])}
          isLabelled
        />
      ) : (
        <Field label="Member" value={member} set={setMember} list="principals" placeholder="ann or Group:bi" required />
      )}
    </Edit>
  );
}

/// The options of `dlog acl` for ACLs that differ only in their operations and resources.
function aclOptions(rules: Rule[]): string {
  const options = rules.flatMap(({ permission, principal, operation, resource_type: type, ...rule }) => [
    `--${permission} ${word(principal)}`,
    `--operation ${operation}`,
    type === 'cluster'
      ? '--cluster'
      : `--${type === 'user' ? 'token-owner' : type} ${word(rule.resource_name + (rule.pattern_type === 'prefixed' ? '*' : ''))}`,
    isCondition(rule.host) ? `--if ${word(rule.host.slice('if '.length))}` : `--host ${word(rule.host)}`,
  ]);
  return [...new Set(options)].join(' ');
}

export const ruleSentence = (rule: Rule) => `${ruleWords(rule)} to ${nameOf(rule.principal)}`;

export const DeleteRule = ({ rule, ...props }: DialogProps & { rule: Rule }) => (
  <Edit
    {...props}
    title="Delete ACL"
    command={`dlog acl delete ${aclOptions([rule])}`}
    edit={{ action: 'delete-acls', rules: [rule] }}
    summary={[`Will delete: ${ruleSentence(rule)}`]}
    verb="Delete"
  />
);

export const topicOperations = 'read write create delete alter describe describe-configs alter-configs'.split(' ');

const operationsOn: Record<string, string[]> = {
  topic: topicOperations,
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: ['create', 'alter', 'describe', 'describe-configs', 'alter-configs', 'cluster-action', 'idempotent-write'],
  'transactional-id': ['write', 'describe'],
};

const permissions = Object.entries({ allow: 'Allow', deny: 'Deny' });
const resourceTypes = Object.entries({
  topic: 'Topic',
  group: 'Consumer group',
  'transactional-id': 'Transactional id',
  cluster: 'Cluster',
  '': 'Everything',
});

/// The first ACL denies everything else, so by default it makes the user an administrator.
export function NewRules({ isFirst, ...props }: DialogProps & { isFirst: boolean }) {
  const [principal, setPrincipal] = useState(isFirst ? props.self : '');
  const [permission, setPermission] = useState('allow');
  const [type, setType] = useState(isFirst ? '' : 'topic');
  const [name, setName] = useState('');
  const [chosen, setChosen] = useState(['read']);
  const [host, setHost] = useState('');
  const [condition, setCondition] = useState('');
  const offered = type ? ['all', ...operationsOn[type]!] : [];
  const operations = !type || chosen.includes('all') ? ['all'] : offered.filter((one) => chosen.includes(one));
  const rules = (type ? [type] : Object.keys(operationsOn)).flatMap((resource_type) => {
    const pattern = resource_type === 'cluster' ? 'kafka-cluster' : type ? name.trim() : '*';
    const isPrefix = /.\*$/.test(pattern);
    return operations.map(
      (operation): Rule => ({
        permission: permission as Rule['permission'],
        principal: (/^(User|Role|Group):/.test(principal.trim()) ? '' : 'User:') + principal.trim(),
        operation,
        resource_type,
        pattern_type: isPrefix ? 'prefixed' : 'literal',
        resource_name: isPrefix ? pattern.slice(0, -1) : pattern,
        host: host.trim() || (condition.trim() ? `if ${condition.trim()}` : '*'),
      }),
    );
  });
  const toggle = (one: string) => setChosen(chosen.includes(one) ? chosen.filter((x) => x !== one) : [...chosen, one]);
  return (
    <Edit
      {...props}
      title="New ACL"
      command={`dlog acl add ${aclOptions(rules).replace(" --host '*'", '')}`}
      edit={{ action: 'add-acls', rules }}
      summary={rules.map((rule) => `Will add: ${ruleSentence(rule)}`)}
      verb="Add"
    >
      <div class="pair">
        <Field
          label="Principal"
          value={principal}
          set={setPrincipal}
          list="principals"
          placeholder="ann, Role:analyst or *"
          required
        />
        <Select label="Permission" value={permission} set={setPermission} options={permissions} isLabelled />
        <Select label="Resource" value={type} set={setType} options={resourceTypes} isLabelled />
        {type && type !== 'cluster' && (
          <Field label="Name" value={name} set={setName} class="data" placeholder="orders, orders* or *" required />
        )}
      </div>
      {type && (
        <fieldset>
          <legend>Operations</legend>
          {offered.map((one) => (
            <label class="line tight" key={one}>
              <input
                type="checkbox"
                checked={chosen.includes(one) || chosen.includes('all')}
                disabled={one !== 'all' && chosen.includes('all')}
                required={operations.length === 0}
                onChange={() => toggle(one)}
              />
              {one}
            </label>
          ))}
        </fieldset>
      )}
      {!condition && <Field label="Client address" value={host} set={setHost} class="data" placeholder="any" />}
      {!host && (
        <Field
          label="Condition"
          value={condition}
          set={setCondition}
          class="data"
          placeholder="none, or CEL such as user.claims.team == 'pay'"
        />
      )}
    </Edit>
  );
}
