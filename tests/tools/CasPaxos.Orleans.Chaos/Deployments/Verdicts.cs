using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>Requires that the rehearsal, the production check, forget and undo tell the truth.</summary>
internal sealed class Verdicts(DeployedSite cluster)
{
    /// <summary>After a rollout, the backup and the clocks need a moment.</summary>
    private const int AttemptsMax = 8;

    public List<string> Problems { get; } = [];

    public void TakeRehearsal(int build, IEnumerable<Finding> findings)
    {
        var found = from one in findings
                    where one.GrainType is "visitor" || one.GrainType.StartsWith("lose", StringComparison.Ordinal)
                    select $"{one.Kind} {one.Name}";
        Require(
            $"the rehearsal of build {build}",
            string.Join(", ", found.Order(StringComparer.Ordinal)),
            build != 2 ? "^$" : "^Unclaimed visitor.key, Unclaimed visitor.reminders, WriteRefused FieldV2._euros$");
    }

    /// <summary>Runs when the last build is deployed.</summary>
    public async Task RunAsync(string program)
    {
        Require(
            "the rehearsal of a version on a journal",
            string.Concat(await cluster.RehearseAsync(program, "unstartable")),
            @"Refused[^}]*would not start: InvoiceV2 has a \[StateVersion\]");
        await CheckAsync("alike silos", @"backup +pass(.|\n)*agreement +pass.*\nhealth +pass");
        await ForgetAsync();
        await File.WriteAllTextAsync(cluster.KeyFileOf(2), RandomNumberGenerator.GetHexString(64));
        await CheckAsync("another key", "backup +FAIL.*ContinuousBackupKeyFile differs");
    }

    private Task CheckAsync(string what, string expected) =>
        RepeatAsync($"the production check of {what}", () => cluster.CommandAsync("check production"), expected);

    private async Task RepeatAsync(string what, Func<Task<string>> run, string expected)
    {
        var text = await run();
        for (var attempt = 1; attempt < AttemptsMax && !Regex.IsMatch(text, expected); attempt++)
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            text = await run();
        }

        Require(what, text, expected);
    }

    private async Task ForgetAsync()
    {
        string[] grain = ["--grain", "visitor/7", "--exact"];
        var before = DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        Require("forget", await cluster.DirectCommandAsync(["forget", .. grain, "--apply"]), "2 deleted");
        await cluster.VisitAsync();

        string[] undo = ["undo", cluster.Backup, "--at", before, .. grain, "--backup-key-file", cluster.KeyFileOf(0)];
        await RepeatAsync("the preview of undo", () => cluster.DirectCommandAsync(undo), "visitor/7 was forgotten");
        var undone = await cluster.DirectCommandAsync([.. undo, "--apply", "--save", cluster.Folder]);
        Require("undo", undone, @"visitor/7 was forgotten(.|\n)*To take this back: .* --backup-key-file");
        var files = Directory.GetFiles(cluster.Folder, "caspaxos-undo-*");
        Require("the file of the undo", string.Concat(files.Select(File.ReadAllText)), "^CPcrypt");
        Require(
            "the preview of forget",
            await cluster.DirectCommandAsync(["forget", .. grain]),
            @"The continuous backup holds(.|\n)*The undo file .*caspaxos-undo-");
    }

    private void Require(string what, string found, string pattern)
    {
        if (!Regex.IsMatch(found, pattern))
        {
            Problems.Add($"{what} should match '{pattern}', but gives: {found}");
        }
    }
}
