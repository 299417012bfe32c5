using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class BinaryMoveTests
{
    [Theory]
    [InlineData(MovePhase.Prepare, StateSerializer.Binary, null, true)]
    [InlineData(MovePhase.Move, StateSerializer.Default, "basket", true)]
    [InlineData(MovePhase.Move, StateSerializer.Default, null, false)]
    [InlineData(MovePhase.Done, StateSerializer.Binary, "basket", false)]
    public void The_binary_serializer_is_refused_until_a_move_is_done(
        MovePhase phase, StateSerializer serializer, string? type, bool isRefused)
    {
        using var services = new ServiceCollection().BuildServiceProvider();
        var options = new CasPaxosGrainStorageOptions { MovePhase = phase, MoveFrom = "old", Serializer = serializer };
        new[] { type }.OfType<string>().ToList().ForEach(options.BinaryGrainTypes.Add);

        var result = new CasPaxosGrainStorageOptionsValidator(
            services, services.GetRequiredService<IServiceProviderIsService>()).Validate("Default", options);

        Assert.Equal(isRefused, result.FailureMessage?.Contains("cannot be Binary", StringComparison.Ordinal) == true);
    }
}
