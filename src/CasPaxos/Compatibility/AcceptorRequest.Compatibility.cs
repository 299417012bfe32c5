namespace CasPaxos.Acceptors;

public abstract partial record AcceptorRequest
{
    public sealed partial record Erase
    {
        /// <summary>Deconstructs without <see cref="Version"/>.</summary>
        [Obsolete("An acceptor that erases must raise its version floor to Version.", DiagnosticId = "CASPAXOS001")]
        public void Deconstruct(out long Epoch, out Ballot Accepted) => (Epoch, Accepted, _) = this;
    }
}
