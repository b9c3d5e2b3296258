/// Says why the user sees nothing of the audit log, and what changes that.
import type { Session } from '../shapes';
import { word } from '../text';
import { Command } from './small';

export const NoAudit = ({ session: { has_audit, user } }: { session: Session }) => (
  <div class="stack soft narrow">
    {has_audit ? (
      <>
        <p>Only super users read the audit log. Sign in as one. The node’s settings name them:</p>
        <Command text={`dlog serve --super-users ${word(`User:${user ?? 'ann'}`)}`} />
      </>
    ) : (
      <>
        <p>The cluster writes down who did what once it has a user or a rule.</p>
        <Command text="dlog user add ann" />
      </>
    )}
  </div>
);
