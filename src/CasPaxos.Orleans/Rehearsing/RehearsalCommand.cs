using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Orleans.PointInTime;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// The rehearsal as a command of an application. It parses its few options itself, so that this package does not decide
/// which version of a command line library the application uses.
/// </summary>
internal static partial class RehearsalCommand
{
    public const int Usage = 1;
    public const int Failed = 6;
    public const int Problems = 9;

    private const string Help =
        """
        Reads the stored states, snapshots and events with this application version's classes, and changes nothing.

          BACKUP                  A backup file, or the place of a continuous backup. Default: the running cluster.
          --at TIME               The restore point of a continuous backup, such as 2026-12-21T14:05Z or '20m ago'.
          --backup-key-file FILE  The keys of an encrypted backup. CASPAXOS_BACKUP_KEY_FILE.
          --rate N                Most registers in a second, for a running cluster. Default: 3000.
          --accept NAME           An intended change, such as Order.Fax. Repeat it for each one.
          --json                  Prints the report as one line of JSON.

        Exit codes: 0 passed, 1 wrong usage, 6 not finished, 9 problems found or nothing checked.
        """;

    public static async Task<int> RunAsync(
        IServiceProvider services,
        IReadOnlyList<string> args,
        TextWriter output,
        TextWriter errors,
        CancellationToken stop)
    {
        if (args.Any(static word => word is "--help" or "-h"))
        {
            await output.WriteLineAsync(Help, CancellationToken.None);
            return 0;
        }

        try
        {
            var report = await services.RehearseCasPaxosAsync(Parse(args.Where(static word => word != "--json")), stop);
            await output.WriteLineAsync(
                args.Contains("--json")
                    ? JsonSerializer.Serialize(report, ReportJson.Default.RehearsalReport)
                    : report.ToString(),
                CancellationToken.None);
            return report.ExitCode;
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            await errors.WriteLineAsync($"The rehearsal has no result. {failure.Message}", CancellationToken.None);
            return failure is ArgumentException or FormatException ? Usage : Failed;
        }
    }

    private static RehearsalOptions Parse(IEnumerable<string> args)
    {
        var (options, words) = (new RehearsalOptions(), new Queue<string>(args));
        while (words.TryDequeue(out var word))
        {
            if (word.StartsWith('-'))
            {
                var parts = word.Split('=', 2);
                Set(options, parts[0], () => parts is [_, var value] ? value : TakeValue(word, words));
            }
            else if (options.Backup is null)
            {
                options.Backup = word;
            }
            else
            {
                throw new ArgumentException("Name only one backup. Put a name or a time with spaces in quotes.");
            }
        }

        if (options.Backup is not null && Environment.GetEnvironmentVariable("CASPAXOS_BACKUP_KEY_FILE") is { } file
            && !string.IsNullOrWhiteSpace(file))
        {
            options.BackupKeyFile ??= file;
        }

        return options;
    }

    private static string TakeValue(string option, Queue<string> words) =>
        words.TryDequeue(out var value) && !value.StartsWith("--", StringComparison.Ordinal)
            ? value
            : throw new ArgumentException($"{option} needs a value.");

    private static void Set(RehearsalOptions options, string name, Func<string> takeValue)
    {
        switch (name)
        {
            case "--at":
                options.At = MomentText.Read(takeValue(), TimeProvider.System.GetUtcNow(), LocalZone.Current);
                break;
            case "--backup-key-file":
                options.BackupKeyFile = takeValue();
                break;
            case "--accept":
                options.Accepted.Add(takeValue());
                break;
            case "--rate":
                var text = takeValue();
                options.Rate = int.TryParse(text, CultureInfo.InvariantCulture, out var rate)
                    ? rate
                    : throw new ArgumentException($"--rate is '{text}', but must be a whole number, such as 3000.");
                break;
            case "--environment":
            case var _ when name.Contains(':', StringComparison.Ordinal):
                takeValue(); // A setting, which the host has read from the same arguments.
                break;
            default:
                throw new ArgumentException($"There is no option {name}. --help lists the options.");
        }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web, UseStringEnumConverter = true)]
    [JsonSerializable(typeof(RehearsalReport))]
    private sealed partial class ReportJson : JsonSerializerContext;
}
