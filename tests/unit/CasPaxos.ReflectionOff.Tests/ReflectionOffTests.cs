using System.Net;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using System.Text.Json;
using CasPaxos.Locks;
using CasPaxos.Orleans;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.ReflectionOff.Tests;

/// <summary>The libraries store the same bytes if a program has JSON by reflection switched off.</summary>
public sealed class ReflectionOffTests
{
    private const string Switch = "System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault";

    private static readonly Guid Id = new(1, 0, 0, new byte[8]);
    private static readonly RegisterKey Key = new("key");
    private static readonly Lazy<Type> WithoutReflection = new(LoadAgain);

    [Theory]
    [InlineData("configuration", """{"epoch":1,"at":"1970-01-01T00:00:00+00:00","by":"ada","what":"ä"}""")]
    [InlineData("lock", """{"format":1,"entries":[{"id":"00000001-0000-0000-0000-000000000000","session":"s",""")]
    [InlineData("unlock", """["00000001-0000-0000-0000-000000000000"]""")]
    [InlineData("document", """{"value":"ä","encoding":"utf-8"}""")]
    [InlineData("value of the application", """{"item1":7,"item2":"a"}""")]
    [InlineData("reminder", """{"format":2,"grain":"a/b","name":"n",""")]
    [InlineData("membership", "\"silo\":\"127.0.0.1:11111@5\",\"status\":\"Active\"")]
    public void What_is_stored_does_not_depend_on_the_switch(string what, string part)
    {
        var store = WithoutReflection.Value.GetMethod(nameof(Store), BindingFlags.Static | BindingFlags.NonPublic)!;

        var stored = (string)store.Invoke(null, [what])!;

        Assert.Equal(Store(what), stored);
        Assert.Contains(part, stored, StringComparison.Ordinal);
    }

    /// <summary>Writes a record, and where that is possible reads it and writes it again.</summary>
    private static string Store(string what) => Encoding.UTF8.GetString(what switch
    {
        "configuration" => StoreConfiguration(),
        "lock" => StoreLock(),
        "unlock" => ((Changes.Change.Custom)LockQueue.Leave([Id])).Arguments.ToArray(),
        "document" => Documents.Write(Documents.Read<ValueText>(Documents.Write(ValueText.Of("ä"u8.ToArray())))),
        "value of the application" => StoreValue(new JsonRegisterSerializer<(int, string)>()),
        "reminder" => StoreReminder(),
        _ => MembershipRecord.Empty.Insert(
            new MembershipEntry
            {
                SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, 5), Status = SiloStatus.Active,
            },
            version: 1).Encode(),
    });

    private static byte[] StoreConfiguration()
    {
        var record = new ConfigurationRecord(Configuration.Majority(Id, epoch: 1, [Id]))
        {
            History = [new ConfigurationEvent(1, DateTimeOffset.UnixEpoch, "ada", "ä")],
        };
        return ConfigurationCodec.Encode(ConfigurationCodec.Decode(ConfigurationCodec.Encode(record)));
    }

    private static byte[] StoreLock()
    {
        var held = $$"""{"format":1,"entries":[{"id":"{{Id}}","session":"r","owner":"o","holdersMax":1}]}""";
        var next = LockQueue.Replace(
            new Snapshot(new ETag(Id, 1), Encoding.UTF8.GetBytes(held)),
            Id,
            new LockEntry(Id, "s", "ä", HoldersMax: 1));
        return ((Changes.Change.CompareAndSwap)next!).Payload.ToArray();
    }

    private static byte[] StoreValue(JsonRegisterSerializer<(int, string)> serializer) =>
        serializer.Serialize(serializer.Deserialize(serializer.Serialize((7, "a")))).ToArray();

    private static byte[] StoreReminder()
    {
        var bytes = new ReminderRecord(2, "a/b", "n", DateTime.UnixEpoch, TimeSpan.FromHours(1), "e").Encode();
        return (ReminderRecord.From(ReminderRecord.Decode(Key, bytes)) with { ETag = "e" }).Encode();
    }

    /// <summary>System.Text.Json reads the switch once. So a second copy of it can differ from this process.</summary>
    private static Type LoadAgain()
    {
        Assert.True(JsonSerializer.IsReflectionEnabledByDefault);
        var context = new SecondCopies();
        var serializer = context.LoadFromAssemblyPath(typeof(JsonSerializer).Assembly.Location)
            .GetType(typeof(JsonSerializer).FullName!)!;
        AppContext.SetSwitch(Switch, isEnabled: false);
        var isEnabled = serializer.GetProperty(nameof(JsonSerializer.IsReflectionEnabledByDefault))!.GetValue(null);
        AppContext.SetSwitch(Switch, isEnabled: true);
        Assert.Equal(false, isEnabled);
        return context.LoadFromAssemblyPath(typeof(ReflectionOffTests).Assembly.Location)
            .GetType(typeof(ReflectionOffTests).FullName!)!;
    }

    private sealed class SecondCopies : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName name) =>
            name.Name!.StartsWith("CasPaxos", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(Path.Combine(AppContext.BaseDirectory, $"{name.Name}.dll"))
                : null;
    }
}
