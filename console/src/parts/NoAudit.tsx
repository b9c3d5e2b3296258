/// Says why the user sees nothing of the audit log, and what changes that.
import type { Session } from '../shapes';
import { word } from '../text';
import { Command } from './small';

export const NoAudit = ({ session: { has_audit, user } }: { session: Session }) => (
  <div class="stack soft narrow">
    <p>
      {has_audit
        ? 'Only super users read the audit log. Name one when you start the node, and sign in as that user:'
        : 'The audit log begins with the first user. Start the node with a super user, add that user, and sign in:'}
    </p>
    <Command text={`dlog serve --super-users ${word(`User:${user ?? 'ann'}`)}`} />
    {!has_audit && <Command text="dlog user add ann" />}
  </div>
);
