package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.routes.EventStreams.RouteBacklog;
import io.weir.engine.RouteChange;
import io.weir.model.Endpoint;
import io.weir.model.Feed;
import io.weir.model.Group;
import io.weir.model.Target;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class RouteBacklogTest {

    private final Feed<List<RouteChange>> feed = new Feed<>();
    private final RouteBacklog backlog = new RouteBacklog(feed.subscribe(4));

    private void publishBatch(int changeCount, String name) {
        Group group = new Group(List.of(Target.of(Endpoint.parse("10.0.0.1:443"))));
        feed.tell(Collections.nCopies(
                changeCount,
                new RouteChange("web", RouteChange.Kind.SNI, name, RouteChange.Action.ADDED, group, false)));
    }

    @Test
    void the_backlog_returns_route_changes_in_order_and_in_batches() {
        publishBatch(3, "a");
        publishBatch(2, "b");

        assertThat(backlog.take(2)).map(RouteChange::route).containsExactly("a", "a");
        assertThat(backlog.take(2)).map(RouteChange::route).containsExactly("a", "b");
        assertThat(backlog.isEmpty()).isFalse();
        assertThat(backlog.take(2)).map(RouteChange::route).containsExactly("b");
        assertThat(backlog.isEmpty()).isTrue();
    }

    @Test
    void the_event_backlog_keeps_an_oversized_batch_until_the_next_batch_arrives() {
        publishBatch(RouteBacklog.MAX_BACKLOG + 1, "a");
        backlog.collect();
        assertThat(backlog.hasLostEvents()).isFalse();

        publishBatch(1, "b");
        backlog.collect();
        assertThat(backlog.hasLostEvents()).isTrue();
        assertThat(backlog.take(2)).map(RouteChange::route).containsExactly("b");
    }
}
