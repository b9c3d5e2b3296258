/// Dark or light: as the system has it, until the user chooses.
import { keep, kept } from './kept';

const root = document.documentElement;

export function restoreTheme(): void {
  const theme = kept('theme', '');
  if (theme) root.dataset.theme = theme;
}

export function changeTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  root.dataset.theme = (root.dataset.theme ?? system) === 'dark' ? 'light' : 'dark';
  keep('theme', root.dataset.theme);
}
