/// Formats audit log events and ACLs as sentences.
import type { Rule } from './shapes';
import { plural } from './text';

interface Entries {
  users?: string[];
  roles?: string[];
  members?: { role: string; member: string }[];
  rules?: Rule[];
}

/// An audit log event, as specified in docs/guides/cluster/security.md.
export interface Deed {
  time: string;
  event: 'change' | 'sign-in' | 'refusal';
  principal: string;
  host?: string;
  action: string;
  resources?: string;
  outcome: string;
  is_owner?: boolean;
  access?: { added: Entries; removed: Entries } | null;
}

/// Part of the JSON of every change.
export const changeMark = '"event":"change"';

/// Verb phrases for Kafka API names: the infinitive and the past tense.
export const verbs: Record<string, [string, string]> = {
  AlterClientQuotas: ['change quotas of', 'changed quotas of'],
  AlterConfigs: ['change settings of', 'changed settings of'],
  AlterPartitionReassignments: ['move partitions in', 'moved partitions in'],
  AlterUserScramCredentials: ['set the password of', 'set the password of'],
  CreateAcls: ['add ACLs to', 'added ACLs to'],
  CreatePartitions: ['add partitions to', 'added partitions to'],
  CreateTopics: ['create', 'created'],
  DeleteAcls: ['delete ACLs of', 'deleted ACLs of'],
  DeleteGroups: ['delete', 'deleted'],
  DeleteObject: ['delete', 'deleted'],
  DeleteRecords: ['erase records of', 'erased records of'],
  DeleteTopics: ['delete', 'deleted'],
  ElectLeaders: ['elect leaders in', 'elected leaders in'],
  IncrementalAlterConfigs: ['change settings of', 'changed settings of'],
  OffsetCommit: ['reset offsets of', 'reset offsets of'],
  OffsetDelete: ['delete offsets of', 'deleted offsets of'],
  Produce: ['produce to', 'produced to'],
  ReadObjects: ['read', 'read'],
  WriteObject: ['write', 'wrote'],
};

export const nameOf = (principal: string) => (principal === 'User:*' ? 'all users' : principal.replace(/^User:/, ''));

/// The host field of a conditional ACL is `if CONDITION`.
export const isCondition = (host: string) => host.startsWith('if ');

/// Describes an ACL as `dlog acl list` does, without the principal.
export function ruleWords({
  permission,
  operation,
  resource_type: type,
  pattern_type,
  resource_name: name,
  host,
}: Rule): string {
  const some =
    pattern_type === 'prefixed'
      ? `${type}s that begin with '${name}'`
      : name === '*'
        ? `every ${type}`
        : `${type} '${name}'`;
  const clients = host === '*' ? '' : isCondition(host) ? ` ${host}` : ` from ${host}`;
  return `${permission} ${operation} on ${type === 'cluster' ? 'the cluster' : some}${clients}`;
}

/// Lists an event's resources. The cluster, which cluster-wide ACLs add, is omitted if there are others.
function things(resources = ''): string {
  const named = resources.split(', ').filter((one) => one && one !== 'cluster:kafka-cluster');
  // A denied user can choose any name. Unusual names are quoted, so that they cannot pass for part of the sentence.
  const inWords = (one: string) =>
    one.replace(
      /^([a-z-]+:)?(.*)$/s,
      (_, type = '', name) => type.replace(':', ' ') + (/^[\w.@-]+$/.test(name) ? name : JSON.stringify(name)),
    );
  return named.map(inWords).join(', ') || 'the cluster';
}

function entryWords({ users = [], roles = [], members = [], rules = [] }: Entries, isAdded: boolean): string[] {
  const verb = isAdded ? 'added' : 'deleted';
  const ruleList = rules.map((rule) => `${ruleWords(rule)} to ${nameOf(rule.principal)}`).join('; ');
  return [
    ...users.map((user) => `${verb} user ${user}`),
    ...roles.map((role) => `${verb} role ${role}`),
    ...members.map(({ role, member }) =>
      isAdded ? `granted role ${role} to ${nameOf(member)}` : `revoked role ${role} from ${nameOf(member)}`,
    ),
    ...(rules.length ? [`${verb} ${rules.length === 1 ? 'an ACL' : plural(rules.length, 'ACL')}: ${ruleList}`] : []),
  ];
}

function predicate({ event, action, resources, outcome, access }: Deed): string {
  if (event === 'sign-in') return outcome === 'done' ? 'signed in' : `could not sign in: ${outcome}`;
  if (event === 'refusal') return `was not authorized to ${outcome.split(' ')[0]} ${things(resources)}`;
  const changes = access ? [...entryWords(access.added, true), ...entryWords(access.removed, false)] : [];
  if (changes.length) return changes.join(', ');
  const [wanted, did] = verbs[action] ?? [`send ${action} for`, `sent ${action} for`];
  if (outcome === 'done') return `${did} ${things(resources)}`;
  if (outcome.endsWith('AUTHORIZATION_FAILED')) return `was not authorized to ${wanted} ${things(resources)}`;
  return `could not ${wanted} ${things(resources)}: ${outcome}`;
}

export const subject = ({ principal, is_owner }: Deed) => (is_owner ? 'The node’s owner' : nameOf(principal));

/// Shows an event as one sentence, such as "bob deleted topic orders".
export function Sentence({ deed }: { deed: Deed }) {
  const words = predicate(deed).slice(0, 2000);
  return (
    <span title={`${subject(deed)} ${words}`}>
      <strong>{subject(deed)}</strong> {words}
    </span>
  );
}
