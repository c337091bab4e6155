// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.AdminFixture;
import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.RevisionFiles;
import io.weir.cluster.revision.RunRecord;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.StoredList;
import io.weir.config.keys.PrefixFiles;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.NodeId;
import io.weir.node.reload.ConfigSource;
import io.weir.node.reload.RevisionMerger;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests startup with missing or damaged configuration files. */
class StoredRevisionsTest {

    private static final Cidr STAFF = Cidr.parse("198.51.100.0/24");

    @TempDir
    Path directory;

    private Path configFile;
    private Path listFile;
    private Path revisionDirectory;
    private StoredClientLists listCache;
    private RevisionFiles files;
    private String allowListConfig;

    @BeforeEach
    void storeFirstRevision() throws IOException {
        listFile = Files.writeString(directory.resolve("staff.txt"), STAFF + "\n");
        allowListConfig = "{" + proxies(":allow {:file \"" + listFile + "\"}") + "}";
        configFile =
                Files.writeString(directory.resolve("weir.edn"), "{" + proxies("") + " :settings {:revisions true}}");
        revisionDirectory = directory.resolve("revisions");
        listCache = new StoredClientLists(directory.resolve("lists"));
        StoredRevisions first = start(false);
        first.storeFirst(first.desired());
        files = first.files();
    }

    private static String proxies(String options) {
        return ":proxies [{:name \"web\" :listen {:port 80} :default-target \"10.0.0.1:80\" " + options + "}]";
    }

    private StoredRevisions start(boolean isAdopted) {
        Desired localConfig = PrefixFiles.withoutReading(() -> ConfigFile.load(configFile));
        RunRecord record = new RunRecord(directory.resolve("running"), directory.resolve("copy"), isAdopted);
        return StoredRevisions.of(localConfig, Optional.of(configFile), revisionDirectory, record, listCache);
    }

    private Revision store(String text, int confirmSeconds) throws IOException {
        Revision revision = Revision.of(
                files.history().head(), new Revision.Origin("root", "lb-1", 0, ""), confirmSeconds, List.of(), text);
        files.add(revision);
        return revision;
    }

    private Revision storeAsRunning(String text) throws IOException {
        Revision revision = store(text, 0);
        files.markRunning(revision, Set.of());
        return revision;
    }

    private Revision runWithList() throws IOException {
        return storeAsRunning(StoredList.embed(allowListConfig, List.of(StoredList.of(PrefixFiles.read(listFile)))));
    }

    private List<Cidr> allowedPrefixes(StoredRevisions stored) {
        return StoredList.usedBy(stored.desired()).get(listFile).all();
    }

    @Test
    void an_invalid_list_file_does_not_replace_the_stored_list() throws IOException {
        runWithList();
        Files.writeString(listFile, "198.51.100.0/244\n");

        assertThat(allowedPrefixes(start(false))).containsExactly(STAFF);
        assertThat(start(false).listWarnings()).singleElement().asString().contains("line 1 is not a valid prefix");
    }

    @Test
    void the_initial_access_lists_have_no_author_or_timestamp() throws IOException {
        Files.writeString(
                configFile, "{" + proxies(":deny {:file \"" + listFile + "\"}") + " :settings {:revisions true}}");
        revisionDirectory = directory.resolve("empty");

        assertThat(StoredList.extract(start(false).revision().orElseThrow().text(), "")
                        .values())
                .containsExactly(StoredList.of(PrefixFiles.read(listFile), "", 0));
    }

    @Test
    void startup_uses_the_cached_access_list_if_the_list_file_is_invalid() throws IOException {
        store(allowListConfig, 0);
        assertThat(allowedPrefixes(start(false))).containsExactly(STAFF);
        listCache.write(List.of(PrefixFiles.read(listFile)));

        Files.writeString(listFile, "typo\n");
        assertThat(allowedPrefixes(start(false))).containsExactly(STAFF);

        listCache.write(List.of());
        assertThatThrownBy(() -> start(false))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("revision 2", "line 1 is not a valid prefix");
    }

    /**
     * Revisions from older Weir versions contain only an access list's file name. So a reload must save the list's old
     * content, in case of a rollback.
     */
    @Test
    void a_rollback_restores_the_old_entries_of_an_access_list_file() throws IOException {
        // The name of the access list cache file depends on :pin-path. Use a unique path to get a private cache.
        Files.writeString(
                configFile, "{:proxies [] :settings {:revisions true :pin-path \"/sys/fs/bpf/upgraded-lists\"}}");
        store(allowListConfig, 0);
        StoredRevisions stored = start(false);
        Desired localConfig = ConfigFile.load(configFile);
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.operations.replace(stored.desired());
            RevisionRunner runner =
                    new RevisionRunner(stored, fixture.operations, _ -> Set.of(), fixture.counts, "lb-1");
            try (RevisionService service = new RevisionService(stored, runner, new NoPeers())) {
                Files.writeString(listFile, "");
                new ConfigSource(configFile, false, new RevisionMerger(service, service::replaceLocal, localConfig))
                        .read()
                        .installer()
                        .orElseThrow()
                        .accept(localConfig);
                assertThat(StoredList.usedBy(runner.active()).get(listFile).all())
                        .isEmpty();

                service.rollback(Optional.empty(), false);

                assertThat(StoredList.usedBy(runner.active()).get(listFile).all())
                        .containsExactly(STAFF);
            }
        }
    }

    private record NoPeers() implements Agreement.Peers {
        @Override
        public Set<NodeId> live() {
            return Set.of();
        }

        @Override
        public boolean send(NodeId peer, ConfigFrame frame) {
            return false;
        }

        @Override
        public String nameOf(NodeId peer) {
            return peer.name();
        }

        @Override
        public boolean isSelfUnready() {
            return false;
        }
    }

    /** {@code start(true)} simulates a restart of the Weir process, and {@code start(false)} a reboot of the host. */
    @Test
    void startup_after_a_reboot_fails_if_the_revision_directory_is_missing() throws IOException {
        Revision running = runWithList();
        Files.move(revisionDirectory, directory.resolve("gone"));

        assertThat(start(true).revision()).contains(running);
        assertThatThrownBy(() -> start(false))
                .hasMessageContainingAll(running.id() + " is missing", "remove " + directory.resolve("running"));

        Files.delete(directory.resolve("running"));
        assertThat(start(false).revision().orElseThrow().header().number()).isOne();
    }

    @Test
    void startup_fails_if_the_stored_revisions_have_disappeared() throws IOException {
        Revision running = runWithList();
        // The marker file "running" shows that this node has stored revisions before. Its content does not matter.
        Files.writeString(directory.resolve("running"), "");
        assertThat(start(false).revision()).contains(running);

        Files.move(revisionDirectory, directory.resolve("gone"));

        assertThatThrownBy(() -> start(false))
                .hasMessageContainingAll(
                        revisionDirectory + " has no revision", "remove " + directory.resolve("running"));
    }

    @Test
    void startup_fails_if_the_newest_revision_is_damaged() throws IOException {
        Revision running = runWithList();
        Files.writeString(revisionDirectory.resolve(running.id()), "");

        assertThatThrownBy(() -> start(false)).hasMessageContaining(running.id() + " is damaged");
        Files.delete(directory.resolve("running"));
        assertThatThrownBy(() -> start(false)).hasMessageContaining(running.id() + " is damaged");
    }

    @Test
    void the_node_starts_with_the_revision_it_last_ran_if_a_newer_revision_is_invalid() throws IOException {
        Revision running = runWithList();
        store("{" + proxies(":notify \"unknown\"") + "}", 0);

        assertThat(start(false).revision()).contains(running);
    }

    @Test
    void a_rollback_at_startup_tolerates_dns_failures() throws IOException {
        Revision good = storeAsRunning("{" + proxies("").replace("10.0.0.1", "old.example") + "}");
        assertThat(start(false).optionalHosts()).isEmpty();
        Revision unconfirmed = store("{" + proxies("") + "}", 60);
        files.markRunning(unconfirmed, Set.of());
        Files.setLastModifiedTime(revisionDirectory.resolve(unconfirmed.id()), FileTime.fromMillis(0));

        assertThat(start(false).revision()).contains(good);
        assertThat(start(false).optionalHosts()).containsExactly("old.example");
    }
}
