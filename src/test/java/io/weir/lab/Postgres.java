// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import java.nio.file.Path;

/** A PostgreSQL server on a host. It trusts the user postgres, and asks all others for a password. */
record Postgres(Host host, Path dataDirectory) {

    private static final String HBA_RULES =
            "local all all trust\nhost all,replication postgres all trust\nhost all all all scram-sha-256\n";

    static Postgres startPrimary(Host host) {
        Postgres server = create(host);
        server.run("initdb -N -D " + server.dataDirectory);
        host.run("printf '" + HBA_RULES + "' >" + server.dataDirectory.resolve("pg_hba.conf"));
        return server.start();
    }

    static Postgres startReplica(Host host, String primary) {
        Postgres server = create(host);
        server.run("pg_basebackup -N -c fast -R -h " + primary + " -D " + server.dataDirectory);
        return server.start();
    }

    private static Postgres create(Host host) {
        Path dataDirectory = host.lab().file("postgres-" + host.role());
        host.run("chmod go+x " + dataDirectory.getParent() + "; install -d -m 700 -o postgres " + dataDirectory);
        return new Postgres(host, dataDirectory);
    }

    private Postgres start() {
        Program server = host.start("sh", "-c", shellCommand("postgres -F -h '*' -k '' -D " + dataDirectory));
        // Stop PostgreSQL with SIGQUIT. SIGTERM would wait for its clients, which cannot disconnect during teardown.
        host.lab().autoClose(() -> host.run("kill -QUIT " + server.pid()));
        server.awaitLine(line -> line.contains("is ready to accept"));
        return this;
    }

    void promote() {
        run("pg_ctl promote -w -D " + dataDirectory);
    }

    private void run(String command) {
        host.run(shellCommand(command));
    }

    /** Returns a shell command that runs a PostgreSQL program as the user postgres. */
    static String shellCommand(String command) {
        return "cd /; PATH=$(echo /usr/lib/postgresql/*/bin | tr ' ' :):$PATH exec setpriv --reuid postgres --regid postgres --init-groups "
                + command;
    }
}
