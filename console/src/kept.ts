/// Stores values in the browser between visits. The console also works if storage is unavailable.

export function kept<T>(name: string, otherwise: T): T {
  try {
    return JSON.parse(localStorage[name]) ?? otherwise;
  } catch {
    return otherwise;
  }
}

/// Returns false if storage is unavailable.
export function keep(name: string, value: unknown): boolean {
  try {
    localStorage[name] = JSON.stringify(value);
    return true;
  } catch {
    return false;
  }
}
