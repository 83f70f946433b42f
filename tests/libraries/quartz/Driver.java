// Quartz's tables, client and clustered scheduler. Each kind of job has a durable job and a trigger group.

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.quartz.Job;
import org.quartz.JobBuilder;
import org.quartz.JobExecutionContext;
import org.quartz.JobExecutionException;
import org.quartz.Scheduler;
import org.quartz.SchedulerException;
import org.quartz.TriggerBuilder;
import org.quartz.impl.StdSchedulerFactory;
import org.quartz.impl.jdbcjobstore.JobStoreTX;
import org.quartz.impl.jdbcjobstore.PostgreSQLDelegate;
import org.quartz.utils.Key;

public class Driver {
    static final List<String> KINDS = List.of("mail", "invoice", "report");
    static final String USER = System.getenv("PGUSER");
    static final String URL =
            "jdbc:postgresql://127.0.0.1:" + System.getenv("PGTCPPORT") + "/" + System.getenv("PGDATABASE");

    public static class Task implements Job {
        @Override
        public void execute(JobExecutionContext context) throws JobExecutionException {
            String job = context.getMergedJobDataMap().getString("job");
            try {
                note("began", job);
                Thread.sleep(Long.parseLong(field(job, "ms")));
                if (Math.random() < Double.parseDouble(field(job, "fail"))) {
                    note("failed", job);
                    throw new JobExecutionException("the mail server refused the message");
                }
                note("done", job);
            } catch (IOException | InterruptedException error) {
                throw new JobExecutionException(error);
            }
        }
    }

    /** A number or a single word from a flat JSON object. */
    static String field(String json, String name) {
        Matcher match = Pattern.compile("\"" + name + "\":\\s*\"?([^\",}\\s]+)").matcher(json);
        if (!match.find()) {
            throw new IllegalArgumentException("no " + name + " in " + json);
        }
        return match.group(1);
    }

    static void note(String event, String job) throws IOException {
        Instant now = Instant.now();
        String time = String.format(Locale.ROOT, "%d.%09d", now.getEpochSecond(), now.getNano());
        String line = time + " " + event + " " + field(job, "id") + "\n";
        Path ledger = Path.of(System.getenv("LEDGER"));
        Files.writeString(ledger, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    /** A member of the cluster. It runs no job and sends no heartbeat until it's started. */
    static Scheduler connect(int threads) throws SchedulerException {
        Properties settings = new Properties();
        settings.put("org.quartz.scheduler.instanceId", "scheduler-" + ProcessHandle.current().pid());
        settings.put("org.quartz.threadPool.threadCount", String.valueOf(threads));
        settings.put("org.quartz.jobStore.class", JobStoreTX.class.getName());
        settings.put("org.quartz.jobStore.driverDelegateClass", PostgreSQLDelegate.class.getName());
        settings.put("org.quartz.jobStore.isClustered", "true");
        settings.put("org.quartz.jobStore.dataSource", "main");
        settings.put("org.quartz.dataSource.main.driver", "org.postgresql.Driver");
        settings.put("org.quartz.dataSource.main.URL", URL);
        settings.put("org.quartz.dataSource.main.user", USER);
        return new StdSchedulerFactory(settings).getScheduler();
    }

    static void install() throws IOException, SQLException, SchedulerException {
        try (InputStream tables = JobStoreTX.class.getResourceAsStream("tables_postgres.sql");
                Connection connection = DriverManager.getConnection(URL, USER, "")) {
            connection.createStatement().execute(new String(tables.readAllBytes(), StandardCharsets.UTF_8));
        }
        Scheduler scheduler = connect(1);
        for (String kind : KINDS) {
            scheduler.addJob(JobBuilder.newJob(Task.class).withIdentity(kind).storeDurably().build(), false);
        }
        scheduler.shutdown();
    }

    /** Adds a one-shot trigger for each line of input. Like a web server, it outlives a failed attempt. */
    static void produce() throws IOException, SchedulerException {
        Scheduler scheduler = connect(1);
        // This opens the pool, so that the first job doesn't wait for it.
        scheduler.getJobGroupNames();
        System.out.println("started");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String job = input.readLine(); job != null; job = input.readLine()) {
            String kind = field(job, "kind");
            var trigger = TriggerBuilder.newTrigger().withIdentity(Key.createUniqueName(kind), kind);
            try {
                scheduler.scheduleJob(trigger.forJob(kind).usingJobData("job", job).build());
                note("added", job);
            } catch (SchedulerException error) {
                System.err.println(error.getMessage());
            }
        }
        scheduler.shutdown();
    }

    static void work(String worker) throws SchedulerException {
        // All kinds share the threads.
        Scheduler scheduler = connect(Integer.parseInt(field(worker, "concurrency")) * KINDS.size());
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                scheduler.shutdown(true);
            } catch (SchedulerException error) {
                System.err.println(error.getMessage());
            }
        }));
        scheduler.start();
        System.out.println("started");
    }

    public static void main(String[] arguments) throws Exception {
        // Quiets the connection pool.
        System.setProperty("com.mchange.v2.log.MLog", "com.mchange.v2.log.FallbackMLog");
        System.setProperty("com.mchange.v2.log.FallbackMLog.DEFAULT_CUTOFF_LEVEL", "SEVERE");
        switch (arguments[0]) {
            case "install" -> install();
            case "produce" -> produce();
            case "work" -> work(arguments[1]);
            default -> throw new IllegalArgumentException("no command " + arguments[0]);
        }
    }
}
