using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A silo may name the grain classes that it hosts, as in a heterogeneous cluster.</summary>
public sealed class ClassListTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_silo_that_lists_only_its_own_class_stores_delivers_and_announces_its_features(bool isLate)
    {
        await using var silo = await new SingleSilo(new TestStore.Memory())
        {
            Silo = builder => (isLate
                ? builder.Services.PostConfigure<GrainTypeOptions>(ListOwn)
                : builder.Services.Configure<GrainTypeOptions>(ListOwn))
                .Configure<StreamPubSubOptions>(
                    SingleSilo.Provider, static streams => streams.PubSubType = StreamPubSubType.ImplicitOnly),
        }.StartAsync();
        var stream = StreamCluster.NewStream(NumberReaderGrain.Namespace);

        await silo.PublishAsync(stream, 0, 2);

        Assert.Equal([0, 1], await NumberReaderGrain.InboxOf(stream).WaitForAsync(1));
        var hosted = silo.Services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains;
        Assert.Contains(hosted.Values, static grain => grain.Properties.ContainsKey(ManifestLabel.VersionProperty));
        Assert.DoesNotContain(GrainType.Create("chore"), hosted.Keys);
    }

    private static void ListOwn(GrainTypeOptions grains)
    {
        grains.Classes.Clear();
        grains.Classes.Add(typeof(NumberReaderGrain));
    }
}
