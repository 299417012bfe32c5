namespace CasPaxos.Acceptors;

public readonly partial record struct AcceptorState
{
    /// <summary>Deconstructs without <see cref="VersionFloor"/>.</summary>
    [Obsolete("An acceptor that erases must store VersionFloor too.", DiagnosticId = "CASPAXOS001")]
    public void Deconstruct(out long Epoch, out Ballot Floor, out AcceptorRow? Row) => (Epoch, Floor, Row, _) = this;
}
