/// What this browser keeps between visits. It may refuse to, and then the page goes on without.

export function kept<T>(name: string, otherwise: T): T {
  try {
    return JSON.parse(localStorage[name]) ?? otherwise;
  } catch {
    return otherwise;
  }
}

/// Returns false if the browser has refused.
export function keep(name: string, value: unknown): boolean {
  try {
    localStorage[name] = JSON.stringify(value);
    return true;
  } catch {
    return false;
  }
}
