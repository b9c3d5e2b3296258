/// Stores values in the browser between visits. If the browser refuses, the page works without them.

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
