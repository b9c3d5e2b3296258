/// The dark or light theme. It follows the system setting until the user chooses one.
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
