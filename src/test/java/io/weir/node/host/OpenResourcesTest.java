package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class OpenResourcesTest {

    private final List<String> closed = new ArrayList<>();
    private final OpenResources parts = new OpenResources();

    @Test
    void resources_are_closed_once_in_reverse_order() {
        parts.add("data path", closed::add);
        parts.add("engine", closed::add);
        parts.close();
        parts.close();
        assertThat(closed).containsExactly("engine", "data path");
    }

    @Test
    void the_other_resources_are_closed_if_one_throws() {
        parts.add("data path", closed::add);
        parts.add("engine", part -> {
            throw new IllegalStateException(part);
        });
        parts.add("watch", closed::add);
        assertThatThrownBy(parts::close).hasMessage("engine");
        assertThat(closed).containsExactly("watch", "data path");
    }
}
