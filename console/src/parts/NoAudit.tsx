/// Explains why the audit log is unavailable, and how to enable it.
import type { Session } from '../shapes';
import { word } from '../text';
import { Command } from './small';

export const NoAudit = ({ session: { has_audit, user } }: { session: Session }) => (
  <div class="stack soft narrow">
    <p>
      {has_audit
        ? 'Only super users can read the audit log. Configure one at startup, and sign in as that user:'
        : 'Auditing starts once a user exists. Start the node with a super user, add that user, and sign in:'}
    </p>
    <Command text={`dlog serve --super-users ${word(`User:${user ?? 'ann'}`)}`} />
    {!has_audit && <Command text="dlog user add ann" />}
  </div>
);
