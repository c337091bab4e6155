package io.weir.config.schema;

import org.jspecify.annotations.Nullable;

/** Whether a change of a key's value needs a restart. */
public enum Restart {
    NO,
    YES,
    /** A restart is needed only if the key is added or removed, not if its value changes. */
    OF_FIRST_AND_LAST;

    public boolean isNeeded(@Nullable Object before, @Nullable Object after) {
        return switch (this) {
            case NO -> false;
            case YES -> true;
            case OF_FIRST_AND_LAST -> before == null || after == null;
        };
    }
}
