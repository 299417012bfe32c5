using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Which states a setting of expiry marks, and how the mark is stored.</summary>
public sealed class ExpirySettingsTests
{
    private const string Section = "Orleans:GrainStorage:Default";

    private readonly RegisterClient _registers = new MemoryCluster().Client();

    [Fact]
    public async Task The_most_specific_rule_marks_a_state()
    {
        using var host = Build(new()
        {
            [$"{Section}:ExpireAfter"] = "30.00:00:00",
            [$"{Section}:ExpiryRules:0:GrainType"] = " InjectedGrain ",
            [$"{Section}:ExpiryRules:0:StateName"] = "text",
            [$"{Section}:ExpiryRules:0:ExpireAfter"] = "00:20:00",
            [$"{Section}:ExpiryRules:1:GrainType"] = "injected",
            [$"{Section}:ExpiryRules:1:ExpireAfter"] = "0",
            [$"{Section}:ExpiryRules:2:GrainType"] = "box",
            [$"{Section}:ExpiryRules:2:ExpireAfter"] = "01:00:00",
        });

        int[] ages =
        [
            await WriteAsync(host, "other", "text"),
            await WriteAsync(host, "injected", "text"),
            await WriteAsync(host, "injected", "more"),
            await WriteAsync(host, "box`1[[int]]", "text"),
            await WriteAsync(host, "account", "balance"),
            await WriteAsync(host, "pubsubrendezvous", "any"),
        ];

        Assert.Equal([30 * 86_400, 1200, 0, 3600, 0, 0], ages);
    }

    [Theory]
    [InlineData("30d", 30 * 86_400)]
    [InlineData(" 20 minutes ", 1200)]
    [InlineData("48h", 2 * 86_400)]
    [InlineData("1.00:00:10", 86_410)]
    [InlineData("Never", 0)]
    public async Task An_age_is_read_as_people_write_it(string age, int seconds)
    {
        using var host = Build(new()
        {
            [$"{Section}:ExpireAfter"] = "1h",
            [$"{Section}:ExpiryRules:0:GrainType"] = "injected",
            [$"{Section}:ExpiryRules:0:StateName"] = "TEXT",
            [$"{Section}:ExpiryRules:0:ExpireAfter"] = age,
        });

        Assert.Equal(seconds, await WriteAsync(host, "injected", "text"));
        Assert.Equal(3600, await WriteAsync(host, "other", "text"));
    }

    [Theory]
    [InlineData("20")]
    [InlineData("20:00")]
    [InlineData("2 months")]
    public async Task An_age_without_a_clear_unit_is_refused(string age)
    {
        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(async () =>
        {
            using var host = Build(new() { [$"{Section}:ExpireAfter"] = age });
            await host.StartAsync();
        });

        Assert.Contains($"ExpireAfter is '{age}', but must be a time with its unit", failure.Message);
    }

    [Fact]
    public async Task Without_a_setting_a_state_has_no_mark_and_there_is_no_clock()
    {
        using var host = Build([]);

        Assert.Equal(0, await WriteAsync(host, "other", "text"));
        Assert.Empty((await ExpiryRecords.ReadAsync(_registers, default)).Storages);
    }

    [Fact]
    public async Task Every_wrong_rule_is_named_with_its_remedy()
    {
        var hour = TimeSpan.FromHours(1);
        using var host = OptionsTests.Build(silo => silo.AddCasPaxosGrainStorageAsDefault(options =>
        {
            options.ExpireAfter = TimeSpan.FromSeconds(3);
            options.ExpiryRules.Add(new() { ExpireAfter = hour });
            options.ExpiryRules.Add(new() { GrainType = "injected" });
            options.ExpiryRules.Add(new() { GrainType = "InjectedGrain", ExpireAfter = hour });
            options.ExpiryRules.Add(new() { GrainType = "account", StateName = "balance", ExpireAfter = hour });
            options.ExpiryRules.Add(new() { GrainType = "pubsubrendezvous", ExpireAfter = hour });
        }));

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync());

        Assert.All(
            [
                "00:00:03 is outside 10 s to 10,000 days", "ExpiryRules:0:GrainType: is missing",
                "ExpiryRules:1:ExpireAfter: is missing", "'injected' has another rule too",
                "'balance' of 'account' is transactional", "'pubsubrendezvous' belongs to Orleans itself",
            ],
            text => Assert.True(failure.Message.Contains(text, StringComparison.Ordinal), failure.Message));
    }

    [Theory]
    [InlineData("injected", "text", false)]
    [InlineData("injected", "Text", false)]
    [InlineData("injected", "txet", true)]
    [InlineData("InheritingGrain", "state", false)]
    [InlineData("InheritingGrain", "text", true)]
    [InlineData("account", "balance", false)]
    [InlineData("of-other-silos", "any", false)]
    public void A_state_name_is_unknown_if_the_class_does_not_declare_it(string type, string state, bool isUnknown)
    {
        using var host = Build([]);
        var options = new CasPaxosGrainStorageOptions();
        options.ExpiryRules.Add(new() { GrainType = type, StateName = state, ExpireAfter = TimeSpan.Zero });

        Assert.Equal(isUnknown, ExpiryOptions.FindUnknownStates(options, host.Services).Any());
    }

    [Theory]
    [InlineData("0", false)]
    [InlineData("01:00:00", true)]
    public void The_console_learns_without_the_clock_whether_states_expire(string age, bool expires)
    {
        using var host = Build(new() { [$"{Section}:ExpireAfter"] = age });

        Assert.Equal(expires, host.Services.GetServices<ReservedPrefix>().Any(static one => one.Expires));
    }

    [Fact]
    public void The_factory_refuses_a_setting_that_nobody_would_carry_out()
    {
        using var host = Build([]);

        var failure = Assert.Throws<OrleansConfigurationException>(() =>
            CasPaxosGrainStorageFactory.Create(host.Services, "tenant", new() { ExpireAfter = TimeSpan.FromDays(1) }));

        Assert.Contains("AddCasPaxosGrainStorage", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_value_keeps_its_mark_and_its_ETag_and_a_damaged_head_is_refused()
    {
        var random = new Random(58);
        for (var i = 0; i < 2000; i++)
        {
            var (own, bytes) = (new ETag(Guid.NewGuid(), 1_000_000), new byte[random.Next(1, 50)]);
            random.NextBytes(bytes);
            var mark = new ExpiryMark((uint)random.Next(), random.Next(1, int.MaxValue), random.NextInt64());
            var shown = random.Next(2) == 0 ? own with { Version = random.Next(1, 1000) } : default(ETag?);
            var value = random.Next(2) == 0
                ? new StoredValue(own, bytes, null)
                : new(own, default, Manifest.Of(own.CreationId, 0, bytes));

            var payload = mark.Attach(value, shown);
            var (read, imported) = (LargeValue.Open(new(own, payload)), RootImport.ContentOf(payload)!.Value);
            var truncated = payload[..random.Next(8, ExpiryMark.HeadBytes)];
            var failure = Record.Exception(() => LargeValue.Open(new(own, truncated)));

            Assert.Equal((mark, shown ?? own, value.Manifest), (read.Mark, read.ETag, read.Manifest));
            Assert.Equal(value.Inline.ToArray(), read.Inline.ToArray());
            Assert.Equal(mark.Unstamped.Attach(value, shown: null).ToArray(), imported.ToArray());
            Assert.IsType<FormatException>(failure);
        }
    }

    [Theory]
    [InlineData("state", false)]
    [InlineData("root", true)]
    public void The_samples_of_marks_are_read(string name, bool isLarge)
    {
        var path = Checkout.PathOf($"tests/integration/CasPaxos.Migration.Tests/Samples/expiry-format-1/{name}");
        var own = new ETag(Guid.Empty, 9);

        var stored = LargeValue.Open(new(own, File.ReadAllBytes(path)));

        Assert.Equal((new ExpiryMark(77, 3600, 123_456), own with { Version = 7 }), (stored.Mark, stored.ETag));
        Assert.Equal(isLarge ? 2_000_000 : 4, stored.Length);
    }

    /// <returns>The age in the mark of the state; 0 for none.</returns>
    private async Task<int> WriteAsync(IHost host, string type, string state)
    {
        var grain = GrainId.Create(type, "1");
        await host.Services.GetRequiredKeyedService<IGrainStorage>("Default")
            .WriteStateAsync(state, grain, Storages.NewState());
        var read = await _registers.GetAsync(GrainStateKey.Of("grains", "service", grain, state).Register);
        return LargeValue.Open(((Outcome.Applied)read).Current).Mark.AgeSeconds;
    }

    private IHost Build(Dictionary<string, string?> settings) => OptionsTests.Build(
        static _ => { },
        new(settings) { [$"{Section}:ProviderType"] = "CasPaxos" },
        services => services.AddSingleton<IRegisterClient>(_registers));
}
