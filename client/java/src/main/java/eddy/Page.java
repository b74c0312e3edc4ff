package eddy;

import java.util.List;

/**
 * A range of rows or keys.
 *
 * @param next for {@link Option#after}, through any client; null at the end
 * @param degraded fewer primary replicas than the read quorum answered, so recent writes may be missing
 */
public record Page<T>(List<T> items, String next, boolean degraded) {}
