package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.DirectReturn;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class OwnFlowIndexTest {

    private static final long SECRET = 4711;

    private final OwnFlowIndex index = new OwnFlowIndex(SECRET);

    @Test
    void a_flow_replaces_an_earlier_flow_of_another_kind_from_the_same_client_port() {
        index.update(true, plain(1));
        index.update(true, direct(1));

        assertThat(index.size()).isEqualTo(1);
        assertThat(index.kindOf(plain(1))).isEqualTo(FlowKind.DIRECT);
        assertThat(index.containsExact(plain(1))).isFalse();
        assertThat(index.containsExact(direct(1))).isTrue();

        index.update(false, plain(1));
        assertThat(index.contains(direct(1))).isFalse();
    }

    @Test
    void a_peer_gets_the_checksum_of_only_those_flows_that_its_version_supports() {
        index.putScanned(plain(1), Flows.spliced(2, 77), direct(3));

        assertView(FlowKind.PLAIN, 2, plain(1));
        assertView(FlowKind.TRANSLATED, 1, plain(1), Flows.spliced(2, 77));
        assertView(FlowKind.NEWEST, 0, plain(1), Flows.spliced(2, 77), direct(3));
    }

    @Test
    void a_scan_removes_the_flows_that_it_did_not_find_and_keeps_those_that_opened_meanwhile() {
        List.of(plain(1), plain(2), direct(3), direct(4)).forEach(flow -> index.update(true, flow));

        index.beginScan(4);
        index.putScanned(direct(1), direct(3));
        index.update(true, Flows.spliced(5, 77));
        index.endScan(OwnFlowIndex.ALL);

        assertView(FlowKind.NEWEST, 0, direct(1), direct(3), Flows.spliced(5, 77));
    }

    private void assertView(FlowKind newestKind, int omitted, FlowRecord... expected) {
        FlowFingerprintSet onPeer = new FlowFingerprintSet(SECRET);
        List.of(expected).forEach(flow -> onPeer.put(onPeer.of(flow)));
        OwnFlowIndex.View view = new OwnFlowIndex.View(index, newestKind);

        assertThat(view.counts()).isEqualTo(onPeer.counts());
        assertThat(view.sums()).isEqualTo(onPeer.sums());
        assertThat(view.omittedCount()).isEqualTo(omitted);
    }

    private static FlowRecord plain(int number) {
        return Flows.numbered(number);
    }

    private static FlowRecord direct(int number) {
        return FlowCopies.withDirectReturn(plain(number), Optional.of(DirectReturn.BY_MAC));
    }
}
