using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>The subscriptions of a stream are stored with System.Text.Json.</summary>
public sealed class SubscriptionJsonTests
{
    private readonly StreamId _stream = StreamCluster.NewStream();
    private readonly Inbox<int> _inbox = new();

    [Theory]
    [InlineData("services")]
    [InlineData("own options")]
    [InlineData("another storage")]
    public async Task A_state_with_a_publisher_is_read(string source)
    {
        await using var silo = await StartAsync(silo => _ = source switch
        {
            "own options" => Use(silo, static json => json.PropertyNamingPolicy = JsonNamingPolicy.CamelCase),
            "services" => silo.UseSystemTextJsonGrainStorageSerializer(),
            _ => silo.UseSystemTextJsonGrainStorageSerializer().AddMemoryGrainStorage(SingleSilo.Provider),
        });
        var state = silo.Client.GetGrain(GrainId.Create("pubsubrendezvous", $"{SingleSilo.Provider}/{_stream}"));
        await state.AsReference<global::Orleans.Core.Internal.IGrainManagementExtension>().DeactivateOnIdle();

        // Only the stored publisher tells the agent of this subscriber.
        var late = new Inbox<int>();
        await silo.Get<int>(_stream).SubscribeAsync(late);
        await silo.PublishAsync(_stream, 1, 1);

        Assert.Equal([0, 1], await _inbox.WaitForAsync(1));
        Assert.Contains(1, await late.WaitForAsync(1));
    }

    [Fact]
    public async Task An_agent_that_stops_removes_a_publisher_that_cannot_be_read()
    {
        await using var silo = await StartAsync(static silo => Use(silo, static json => json.IncludeFields = false));

        await silo.RestartAgentAsync(() => silo.PublishAsync(_stream, 1, 1));

        await _inbox.WaitForAsync(1);
    }

    private static ISiloBuilder Use(ISiloBuilder silo, Action<JsonSerializerOptions> change)
    {
        var options = new SystemTextJsonGrainStorageSerializerOptions();
        change(options.JsonSerializerOptions);
        return silo.ConfigureServices(services => services.AddSingleton<IGrainStorageSerializer>(
            new SystemTextJsonGrainStorageSerializer(Options.Create(options))));
    }

    private async Task<SingleSilo> StartAsync(Action<ISiloBuilder> configure)
    {
        var silo = await new SingleSilo(new()) { Silo = configure }.StartAsync();
        await silo.Get<int>(_stream).SubscribeAsync(_inbox);
        await silo.PublishAsync(_stream, 0, 1);
        await _inbox.WaitForAsync(0);
        return silo;
    }
}
