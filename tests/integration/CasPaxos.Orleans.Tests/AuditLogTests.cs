using CasPaxos.Orleans.Access;

namespace CasPaxos.Orleans.Tests;

/// <summary>A caller's key must not change how the rest of the audit log reads.</summary>
public sealed class AuditLogTests
{
    [Theory]
    [InlineData("basket/Zoë", "basket/Zoë")]
    [InlineData("a\nb", @"a\nb")]
    [InlineData("a\u202Eb", @"a\u202Eb")]
    public void Hidden_characters_are_escaped(string key, string logged) =>
        Assert.Equal(logged, AuditLog.Printable(key));
}
