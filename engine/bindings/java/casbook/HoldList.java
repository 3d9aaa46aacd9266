package casbook;

import java.util.List;

/**
 * A page of open holds.
 *
 * @param next the cursor of the next page, which is empty after the last one
 */
public record HoldList(List<HoldView> holds, String next) {}
