package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class OpenResourcesTest {

    private final List<String> closed = new ArrayList<>();
    private final OpenResources resources = new OpenResources();

    @Test
    void resources_are_closed_once_in_reverse_order() {
        resources.add("data path", closed::add);
        resources.add("engine", closed::add);
        resources.close();
        resources.close();
        assertThat(closed).containsExactly("engine", "data path");
    }

    @Test
    void the_other_resources_are_closed_if_one_throws() {
        resources.add("data path", closed::add);
        resources.add("engine", resource -> {
            throw new IllegalStateException(resource);
        });
        resources.add("watch", closed::add);
        assertThatThrownBy(resources::close).hasMessage("engine");
        assertThat(closed).containsExactly("watch", "data path");
    }
}
