using System.Collections;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.GrainDirectory;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Each setting in docs/configuration.md reaches its options in a host with only the README's line.</summary>
public sealed partial class DocumentedSettingsTests
{
    private const string Directory = GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY;

    [Theory]
    [InlineData("CasPaxosOptions", "CasPaxos", typeof(CasPaxosOptions), "", null)]
    [InlineData("CasPaxosSlotOptions", "CasPaxos:Slots:0", typeof(CasPaxosOptions), "", "Slots")]
    [InlineData("CasPaxosAccessRule", "CasPaxos:Access:0", typeof(CasPaxosOptions), "", "Access")]
    [InlineData("CoordinationOptions", "CasPaxos:Coordination", typeof(CasPaxosOptions), "", "Coordination")]
    [InlineData("CasPaxosClusterOptions", "CasPaxos:Cluster", typeof(CasPaxosClusterOptions), "", null)]
    [InlineData("CasPaxosClusteringOptions", "Orleans:Clustering", typeof(CasPaxosClusteringOptions), "", null)]
    [InlineData("CasPaxosReminderOptions", "Orleans:Reminders", typeof(CasPaxosReminderOptions), "", null)]
    [InlineData(
        "CasPaxosGrainStorageOptions", "Orleans:GrainStorage:Default", typeof(CasPaxosGrainStorageOptions), "Default",
        null)]
    [InlineData(
        "CasPaxosGrainDirectoryOptions", "Orleans:GrainDirectory:Default", typeof(CasPaxosGrainDirectoryOptions),
        Directory, null)]
    public void In_a_silo(string table, string section, Type options, string name, string? part)
    {
        var settings = Documented(table, section);
        string[] provider = section.StartsWith("Orleans", StringComparison.Ordinal)
            ? [$"{section}:ProviderType=CasPaxos"]
            : [];
        using var host = SettingsHost.Silo([.. settings.Select(setting => setting.Line), .. provider]);

        Check(settings, Build(host, options, name, part));
    }

    [Theory]
    [InlineData("CasPaxosClientClusterOptions", "CasPaxos:Cluster", typeof(CasPaxosClientClusterOptions), null)]
    [InlineData("GrainRegisterClientOptions", "CasPaxos:Client", typeof(GrainRegisterClientOptions), null)]
    [InlineData(
        "CoordinationOptions", "CasPaxos:Client:Coordination", typeof(GrainRegisterClientOptions), "Coordination")]
    public void In_a_client(string table, string section, Type options, string? part)
    {
        var settings = Documented(table, section);
        using var host = SettingsHost.Client(settings.Select(setting => setting.Line));

        Check(settings, Build(host, options, "", part));
    }

    private static void Check(List<Setting> settings, object options)
    {
        Assert.True(settings.Count >= 3, "The table was not found.");
        Assert.All(settings, setting =>
        {
            var value = options.GetType().GetProperty(setting.Name)!.GetValue(options);
            Assert.Equal(
                (setting.Name, setting.Value),
                (setting.Name, value is IList list ? string.Join(',', list.Cast<object>()) : value?.ToString()));
        });
    }

    private static object Build(SettingsHost host, Type type, string name, string? part)
    {
        var factory = host.Services.GetRequiredService(typeof(IOptionsFactory<>).MakeGenericType(type));
        var options = factory.GetType().GetMethod("Create")!.Invoke(factory, [name])!;
        var found = part is null ? options : type.GetProperty(part)!.GetValue(options)!;
        return found is IList list ? Assert.Single(list.Cast<object>()) : found;
    }

    /// <summary>Gives each setting of a table a value that is not its default, unless it has its own table.</summary>
    private static List<Setting> Documented(string table, string section)
    {
        var shared = section.StartsWith("Orleans", StringComparison.Ordinal) ? Lines("DirectRegisterOptions") : [];
        var rows = Lines(table).Concat(shared)
            .Where(line => !line.Contains("From code only", StringComparison.Ordinal))
            .Select(line => Row().Match(line)).Where(row => row.Success);
        return
        [
            .. from row in rows
               let name = row.Groups["name"].Value
               let type = row.Groups["type"].Value
               where name is not ("Slots" or "Access" or "Coordination" or "GrainStorageSerializer" or "ExpiryRules")
               let value = type switch
               {
                   "number" => "37",
                   "time" => "00:00:37",
                   "text" or "list" => $"the {name}",
                   "boolean" => $"{!row.Value.Contains("Default true", StringComparison.Ordinal)}",
                   "`Guid`" => Guid.NewGuid().ToString(),
                   _ => type.Split(" or ")[^1].Trim('`'),
               }
               select new Setting(name, value, $"{section}:{name}{(type == "list" ? ":0" : "")}={value}"),
        ];
    }

    private static List<string> Lines(string table)
    {
        var lines = File.ReadLines(Checkout.PathOf("docs/configuration.md"))
            .SkipWhile(line => !line.StartsWith($"`{table}`.", StringComparison.Ordinal))
            .TakeWhile(line => !line.StartsWith('#'))
            .ToList();
        Assert.NotEmpty(lines);
        return lines;
    }

    [GeneratedRegex(@"^\| `(?<name>\w+)` \| (?<type>[^|]+) \|.*")]
    private static partial Regex Row();

    private sealed record Setting(string Name, string? Value, string Line);
}
